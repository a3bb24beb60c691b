# The vocabulary of every CMakeLists.txt here: libraries, tests and fuzzers with the project's flags.

set(GLOCAL_SANITIZE "" CACHE STRING "Sanitizers for everything, as in -fsanitize=: address,undefined or thread")

find_program(GLOCAL_CCACHE ccache)
if(GLOCAL_CCACHE)
  # Precompiled headers are cached only with these sloppinesses and -fpch-preprocess (ccache manual, "Precompiled headers").
  set(CMAKE_CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      # A clean clone in another directory hits the same cache.
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${GLOCAL_CCACHE})
  add_compile_options(-fpch-preprocess)
endif()

# Most of a file's time goes into headers and the templates that its neighbours instantiate too, so a target's files are
# compiled a dozen at a time; two dozen where speed does not count, in tests and under sanitizers. Names in their unnamed
# namespaces must therefore differ. The presets dev and tidy take each file alone: an edit is built sooner, and a missing
# #include shows.
option(GLOCAL_UNITY "Compile the files of a target together (a unity build)" ON)
set(CMAKE_UNITY_BUILD ${GLOCAL_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 12)
set(glocal_large_batch 24)
# CMake includes them by absolute paths, which in __FILE__ would keep another clone from the cache.
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)

# -g1 in release: line numbers for perf and backtraces at a third of -g's link time.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")
set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1 -fno-omit-frame-pointer -D_GLIBCXX_ASSERTIONS")
# The floor of every machine we run on; wider code is dispatched at run time.
add_compile_options(-march=x86-64-v2)
# GCC gathers two neighbouring numbers in a vector to store them at once. That takes more instructions than it saves, and
# a sum kept so in memory waits for the store before it (the switch: 3 % slower).
add_compile_options(-fno-tree-slp-vectorize)
# mold links a program of this tree in a fraction of a second; GNU ld takes several.
find_program(GLOCAL_MOLD mold)
if(GLOCAL_MOLD)
  # That of Debian 13 can't read the script by which GCC adds libatomic, which nothing here needs.
  add_link_options(-fuse-ld=mold -fno-link-libatomic)
endif()
if(GLOCAL_SANITIZE)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE ${glocal_large_batch})
  add_compile_options(-fsanitize=${GLOCAL_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${GLOCAL_SANITIZE})
  if(GLOCAL_SANITIZE STREQUAL thread)
    # ThreadSanitizer does not model the fence of spsc_ring's wake-up, and GCC says so; what the ring's data relies on
    # are its acquire and release operations, which it does model.
    add_compile_options(-Wno-tsan)
  endif()
endif()

add_library(glocal_flags INTERFACE)
target_compile_options(glocal_flags INTERFACE -Wall -Wextra -Werror -Wnon-virtual-dtor -Woverloaded-virtual)
# GCC suspects any reference that a call with a temporary argument returns, and the unused alternatives of a moved variant.
target_compile_options(glocal_flags INTERFACE -Wno-dangling-reference -Wno-maybe-uninitialized)
# GCC turns these on with -O2, and refuses a precompiled header that differs in them from a test's -Og.
if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
  target_compile_options(glocal_flags INTERFACE -munroll-only-small-loops -mvzeroupper)
endif()
target_include_directories(glocal_flags INTERFACE ${CMAKE_SOURCE_DIR})

# glocal_library(NAME SOURCES a.cpp ... [LINKS lib ...]): a static library that includes from the top of the tree.
function(glocal_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINKS" ${ARGN})
  add_library(${name} STATIC ${arg_SOURCES})
  target_link_libraries(${name} PUBLIC ${arg_LINKS} PRIVATE glocal_flags)
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
endfunction()

# glocal_folder(NAME FOLDER [CAF] [LINKS lib ...]): the library of all sources in one folder but its tests and fuzzers.
# CAF: its files are actors, and are compiled with the precompiled headers of runtime/.
function(glocal_folder name folder)
  cmake_parse_arguments(arg "CAF" "" "LINKS" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${folder}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cpp$")
  glocal_library(${name} SOURCES ${sources} LINKS ${arg_LINKS})
  if(arg_CAF)
    target_precompile_headers(${name} REUSE_FROM glocal_caf_pch)
  endif()
endfunction()

# glocal_install(PROGRAM ...): programs that users get. They find the C++ runtime that is installed with them.
function(glocal_install)
  set_target_properties(${ARGN} PROPERTIES INSTALL_RPATH $ORIGIN/../lib/glocal BUILD_WITH_INSTALL_RPATH ON)
  foreach(program IN LISTS ARGN)
    target_link_options(${program} PRIVATE LINKER:--build-id) # by which a debugger finds the package's symbols
  endforeach()
  install(TARGETS ${ARGN})
endfunction()

# glocal_alone(a.cpp ...): files that are not compiled with others. GCC takes what is included for a header, where no class
# may have a member of a type from an unnamed namespace (-Wsubobject-linkage).
function(glocal_alone)
  set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# glocal_cluster_tests(NAME ... [SECONDS n]): tests that run whole nodes as processes. Two of them at a time: they often wait for
# time-outs, and each may take gigabytes. Those that take more SECONDS begin first.
include(ProcessorCount)
ProcessorCount(glocal_processors)
function(glocal_cluster_tests)
  cmake_parse_arguments(arg "" "SECONDS" "" ${ARGN})
  if(NOT arg_SECONDS)
    set(arg_SECONDS 15)
  endif()
  math(EXPR share "${glocal_processors} / 3 + 1")
  set_tests_properties(${arg_UNPARSED_ARGUMENTS} PROPERTIES LABELS system TIMEOUT 300 PROCESSORS ${share} COST ${arg_SECONDS})
endfunction()

# A test's own files take half the time to compile with -Og (a dozen of store_test: 50 s instead of 98). The libraries that
# it tests keep their flags, though of a template that both have the linker takes the test's.
add_library(glocal_test_flags INTERFACE)
target_link_libraries(glocal_test_flags INTERFACE glocal_flags)
target_compile_options(glocal_test_flags INTERFACE -Og)

# glocal_test(NAME [SOURCES a_test.cpp ...] [FOLDERS folder ...] [CAF] [LINKS lib ...] [LABEL unit|netns] [THREADS cases]
#             [GROUPS tag ...] [SECONDS n]): one Catch2 program. FOLDERS adds every *_test.cpp in them.
# The cases with a tag of GROUPS are a ctest entry of their own, NAME/tag, and all others are the entry NAME. Each case also
# has the tag of its file, as in "#rule_table_test". Groups run in parallel, and can be skipped singly (tests/support/skip.hpp).
# Unit programs are what AddressSanitizer's build runs: target glocal_unit_tests builds them all.
# ThreadSanitizer's runs the cases that THREADS names, as Catch2 does ("*", "[threads]"): glocal_thread_tests, label threads.
add_custom_target(glocal_unit_tests)
add_custom_target(glocal_thread_tests)
function(glocal_test name)
  cmake_parse_arguments(arg "CAF" "LABEL;THREADS;SECONDS" "SOURCES;FOLDERS;LINKS;GROUPS" ${ARGN})
  foreach(folder IN LISTS arg_FOLDERS)
    file(GLOB sources CONFIGURE_DEPENDS ${folder}/*_test.cpp)
    list(APPEND arg_SOURCES ${sources})
  endforeach()
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_LINKS} glocal_test_main glocal_test_flags)
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${GLOCAL_UNITY} UNITY_BUILD_BATCH_SIZE ${glocal_large_batch})
  if(arg_CAF)
    target_precompile_headers(${name} REUSE_FROM glocal_caf_pch)
  endif()
  set(entries ${name})
  # A filter that matches no case fails, as it does by itself from v3 on.
  if(Catch2_VERSION VERSION_LESS 3)
    set(must_match --warn NoTests)
  endif()
  if(arg_THREADS AND GLOCAL_SANITIZE STREQUAL thread)
    add_test(NAME ${name} COMMAND ${name} ${must_match} ${arg_THREADS})
    add_dependencies(glocal_thread_tests ${name})
    set(arg_LABEL threads)
  elseif(arg_GROUPS)
    set(others "~[.]")
    foreach(tag IN LISTS arg_GROUPS)
      string(REPLACE "#" "" entry ${name}/${tag})
      add_test(NAME ${entry} COMMAND ${name} --filenames-as-tags ${must_match} "[${tag}]${others}")
      list(APPEND entries ${entry})
      string(APPEND others "~[${tag}]")
    endforeach()
    add_test(NAME ${name} COMMAND ${name} --filenames-as-tags ${must_match} "${others}")
  else()
    add_test(NAME ${name} COMMAND ${name})
  endif()
  # Against hangs alone: under the sanitizers the longest take several minutes. Split one that nears this with GROUPS.
  set_tests_properties(${entries} PROPERTIES LABELS ${arg_LABEL} TIMEOUT 900 SKIP_RETURN_CODE 77)
  if(arg_SECONDS)
    set_tests_properties(${entries} PROPERTIES COST ${arg_SECONDS})
  endif()
  if(arg_LABEL STREQUAL unit)
    add_dependencies(glocal_unit_tests ${name})
  endif()
endfunction()

# glocal_fuzzer(NAME SOURCES x_fuzz.cpp [LINKS lib ...] [CORPUS dir]): a program around LLVMFuzzerTestOneInput.
# Under ctest it runs a fixed-seed smoke, in a sanitizer build of SANITIZED_RUNS runs; run it by hand with --runs and
# --seed, or link it with clang's -fsanitize=fuzzer.
function(glocal_fuzzer name)
  cmake_parse_arguments(arg "" "CORPUS;SANITIZED_RUNS" "SOURCES;LINKS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_LINKS} glocal_fuzz_main glocal_flags)
  set(runs 20000)
  if(GLOCAL_SANITIZE AND arg_SANITIZED_RUNS)
    set(runs ${arg_SANITIZED_RUNS})
  endif()
  set(command ${name} --seed 1 --runs ${runs})
  if(arg_CORPUS)
    list(APPEND command --corpus ${CMAKE_CURRENT_SOURCE_DIR}/${arg_CORPUS})
  endif()
  add_test(NAME ${name} COMMAND ${command})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 300)
  add_dependencies(glocal_unit_tests ${name})
endfunction()

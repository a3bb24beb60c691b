pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET GLOBAL libbpf)
find_program(GLOCAL_CLANG clang-22 REQUIRED)

# The kernel's program, as the bytes that tc/tc_program.cpp includes. libbpf reads the maps' definitions from what -g adds.
set(object ${CMAKE_CURRENT_BINARY_DIR}/tc/tc_program.bpf.o)
set(bytes ${CMAKE_CURRENT_BINARY_DIR}/tc/tc_program.bpf.inc)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/tc)
add_custom_command(OUTPUT ${bytes} BYPRODUCTS ${object}
  COMMAND ${GLOCAL_CLANG} -target bpf -std=gnu23 -O2 -g -Wall -Wextra -Werror -fno-strict-aliasing -ffile-prefix-map=${CMAKE_SOURCE_DIR}=.
          -I. -idirafter /usr/include/${CMAKE_LIBRARY_ARCHITECTURE} -c dataplane/offload/tc/tc_program.bpf.c -o ${object}
  COMMAND ${CMAKE_COMMAND} -DFROM=${object} -DTO=${bytes} -P cmake/embed_bytes.cmake
  DEPENDS tc/tc_program.bpf.c tc/tc_maps.h ../southbound/subscriber_meter.h ${CMAKE_SOURCE_DIR}/cmake/embed_bytes.cmake
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_custom_target(glocal_tc_program DEPENDS ${bytes})

glocal_folder(glocal_tc_offload tc LINKS glocal_base PkgConfig::LIBBPF)
target_include_directories(glocal_tc_offload PRIVATE ${CMAKE_BINARY_DIR})
add_dependencies(glocal_tc_offload glocal_tc_program)

glocal_folder(glocal_openflow openflow LINKS glocal_base glocal_overlay)
glocal_test(openflow_test THREADS "[threads]" FOLDERS openflow LINKS glocal_openflow)
glocal_fuzzer(openflow_fuzz SOURCES openflow/openflow_fuzz.cpp LINKS glocal_openflow)

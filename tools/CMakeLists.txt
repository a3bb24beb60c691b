# The programs are built into this folder of the build tree, so their folders have no CMakeLists.txt of their own.

# What is shown, apart from where it comes from.
set(views glocal/event_reader.cpp glocal/table.cpp glocal/actors/actor_rows.cpp glocal/actors/actors_view.cpp
          glocal/flows/traffic_view.cpp glocal/flows/tuple_search.cpp
          glocal/trace/trace_text.cpp glocal/trace/trace_view.cpp)
glocal_library(glocal_views COLD SOURCES ${views} LINKS glocal_classify glocal_health glocal_policy)
glocal_test(views_test FOLDERS glocal glocal/actors glocal/flows glocal/trace LINKS glocal_views)

set(lisp_views glocal/lisp/lisp_json.cpp glocal/lisp/lisp_packets.cpp glocal/lisp/lisp_query.cpp)
glocal_library(glocal_lisp_views COLD SOURCES ${lisp_views} LINKS glocal_views glocal_capture glocal_lisp glocal_overlay)
glocal_test(lisp_views_test FOLDERS glocal/lisp LINKS glocal_lisp_views glocal_lisp_testing glocal_wire_testing)
glocal_fuzzer(lisp_packets_fuzz SOURCES glocal/lisp/lisp_packets_fuzz.cpp LINKS glocal_lisp_views glocal_lisp_testing)

glocal_library(glocal_replay_view COLD SOURCES glocal/trace/replay_view.cpp LINKS glocal_replay glocal_views)

glocal_library(glocal_decoded_rows COLD SOURCES glocal/store/decoded_rows.cpp LINKS glocal_actors_catalogue glocal_config glocal_store_replication)
glocal_test(decoded_rows_test SOURCES glocal/store/decoded_rows_test.cpp LINKS glocal_decoded_rows)

set(nat_questions glocal/sets/nat_questions.cpp glocal/sets/past_time.cpp)
glocal_library(glocal_nat_questions COLD SOURCES ${nat_questions} LINKS glocal_members)
glocal_test(nat_questions_test SOURCES glocal/sets/nat_questions_test.cpp LINKS glocal_nat_questions)
glocal_fuzzer(nat_questions_fuzz SOURCES glocal/sets/nat_questions_fuzz.cpp LINKS glocal_nat_questions)

set(plan_views glocal/faults/plan_reports.cpp glocal/faults/plan_verdict.cpp)
glocal_library(glocal_plan_views COLD SOURCES ${plan_views} LINKS glocal_plans glocal_views)
glocal_test(faults_test FOLDERS ../node/config/plans ../node/faults glocal/faults LINKS glocal_faults glocal_plan_views)

set(console_views glocal/console/console_access.cpp glocal/console/console_commands.cpp glocal/console/flow_query.cpp
                  glocal/console/node_rates.cpp glocal/events/incidents.cpp glocal/events/timeline.cpp)
glocal_library(glocal_console_views COLD SOURCES ${console_views} LINKS glocal_http glocal_views)
glocal_test(console_test FOLDERS glocal/console glocal/events LINKS glocal_console_views)
add_subdirectory(console)

# What both programs say about themselves. Only one small file knows the commit.
set(version_source ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
add_custom_target(glocal_version BYPRODUCTS ${version_source}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DVERSION=${PROJECT_VERSION} -DOUTPUT=${version_source}
          -P ${CMAKE_SOURCE_DIR}/cmake/version.cmake)
glocal_library(glocal_command_line COLD SOURCES shared/command_line.cpp shared/command_reference.cpp ${version_source}
               LINKS glocal_base CLI11::CLI11)
glocal_alone(${version_source})

# The cluster files of `glocal init` and `glocal demo` are part of the program.
set(shipped_files "")
foreach(name figure3 isp lab three-machines)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/configs/${name}.yaml)
  file(READ ${CMAKE_SOURCE_DIR}/configs/${name}.yaml text)
  string(APPEND shipped_files "{\"${name}\", R\"yaml(${text})yaml\"},\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/tools/shipped_files.inc CONTENT "@shipped_files@" @ONLY)

file(GLOB_RECURSE commands CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} glocal/*.cpp)
list(FILTER commands EXCLUDE REGEX "_(test|fuzz)\\.cpp$")
list(REMOVE_ITEM commands ${views} ${lisp_views} ${nat_questions} ${plan_views} ${console_views} glocal/trace/replay_view.cpp
     glocal/console/console_files.cpp glocal/store/decoded_rows.cpp)
add_executable(glocal ${commands})
target_link_libraries(glocal PRIVATE glocal_backup glocal_catalogue glocal_console_files glocal_console_views glocal_credentials glocal_decoded_rows glocal_launcher glocal_lisp_views
  glocal_nat_questions glocal_plan_views glocal_replay_view glocal_sets glocal_store_history glocal_store_replication glocal_views glocal_command_line glocal_cold_flags)
glocal_use_headers(glocal standard)
target_compile_definitions(glocal PRIVATE GLOCAL_VERSION="${PROJECT_VERSION}")

# Starts a failed node again.
glocal_library(glocal_keeper COLD SOURCES glocald/keeper.cpp)
glocal_test(keeper_test FOLDERS glocald LINKS glocal_keeper)

add_executable(glocald glocald/glocald.cpp)
target_link_libraries(glocald PRIVATE glocal_daemon glocal_keeper glocal_process glocal_command_line glocal_cold_flags)
glocal_use_headers(glocald caf)
glocal_prefer_fast_code(glocald)
target_compile_definitions(glocald PRIVATE GLOCAL_VERSION="${PROJECT_VERSION}")

set(command_table ${CMAKE_COMMAND} -DGLOCAL=$<TARGET_FILE:glocal> -DGLOCALD=$<TARGET_FILE:glocald> -DPAGE=${CMAKE_SOURCE_DIR}/docs/commands.md)
add_custom_target(update_command_reference COMMAND ${command_table} -P ${CMAKE_CURRENT_SOURCE_DIR}/shared/command_table.cmake)
add_dependencies(update_references update_command_reference)
add_test(NAME command_reference COMMAND ${command_table} -DCHECK=ON -P ${CMAKE_CURRENT_SOURCE_DIR}/shared/command_table.cmake)
set_tests_properties(command_reference PROPERTIES LABELS cluster TIMEOUT 60)

# Both others look for it beside themselves.
file(GLOB injector CONFIGURE_DEPENDS injector/*.cpp)
add_executable(glocal-injector ${injector})
target_link_libraries(glocal-injector PRIVATE glocal_launcher CURL::libcurl PkgConfig::NFTABLES glocal_cold_flags)
glocal_use_headers(glocal-injector standard)
add_dependencies(glocald glocal-injector)
add_dependencies(glocal_quick_tests glocal glocald)

# What users get, by `cmake --install` or in the Debian package.
glocal_install(glocal glocald glocal-injector)
# The runtime of GCC 16 is newer than Debian's. Debian's own C++ libraries then use this copy too, which serves older programs.
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE file
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${file} file)
  install(FILES ${file} DESTINATION lib/glocal RENAME ${library})
endforeach()
set(configs ${CMAKE_SOURCE_DIR}/configs)
install(FILES ${configs}/cluster.schema.json ${configs}/fault-plan.schema.json DESTINATION share/glocal)
install(DIRECTORY ${configs}/grafana DESTINATION share/glocal)
install(FILES ${configs}/sysctl.conf DESTINATION lib/sysctl.d RENAME 50-glocal.conf)
install(FILES ${configs}/modules.conf DESTINATION lib/modules-load.d RENAME glocal.conf)
# In the layout of the repository, so that the manual's links work.
install(FILES ${CMAKE_SOURCE_DIR}/README.md ${CMAKE_SOURCE_DIR}/CHANGELOG.md DESTINATION share/doc/glocal)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/docs ${configs} ${CMAKE_SOURCE_DIR}/examples DESTINATION share/doc/glocal
        USE_SOURCE_PERMISSIONS PATTERN CMakeLists.txt EXCLUDE PATTERN "*_test.cpp" EXCLUDE)
install(CODE "set(configs ${configs})
  set(programs $<TARGET_FILE_DIR:glocal>)")
install(SCRIPT ${CMAKE_SOURCE_DIR}/cmake/install_generated.cmake)

# Tests in C++: one program per module from tests/unit/<module>/*.cpp, and one for the scenarios.
# Each program is one ctest test with the label of its layer; the modules with threads carry the
# label `threads` too, which is what ThreadSanitizer runs. They run at the top of the repository, where they read their samples.
find_package(GTest 1.12 REQUIRED)

set(seconds_max 600)
if(CMAKE_CROSSCOMPILING)
  set(seconds_max 6000)  # an emulator runs them
endif()

set(reports ${PROJECT_BINARY_DIR}/tests/reports)  # for the summary of scripts/test

add_custom_target(tests)          # builds every test program
add_custom_target(threads_tests)  # builds those with the label `threads`

# Adds the program NAME of the given SOURCES as a test of the given LABELS.
function(paxledger_test_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LABELS;LIBS" ${ARGN})
  add_executable(${name} EXCLUDE_FROM_ALL ${ARG_SOURCES})
  # GoogleTest is read only once, and the code of tests need not be fast.
  if(NOT PAXLEDGER_SANITIZE)
    target_compile_options(${name} PRIVATE -O0)
  endif()
  if(name STREQUAL "base_test")
    target_precompile_headers(${name} PRIVATE ${standard_headers} <gmock/gmock.h> <gtest/gtest.h>)
  else()
    target_precompile_headers(${name} REUSE_FROM base_test)
  endif()
  target_link_libraries(${name} PRIVATE paxledger_options ${ARG_LIBS} GTest::gmock_main)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  add_test(NAME ${name} COMMAND ${name} --gtest_brief=1 --gtest_output=xml:${reports}/${name}.xml
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${seconds_max})
  add_dependencies(tests ${name})
  if("threads" IN_LIST ARG_LABELS)
    add_dependencies(threads_tests ${name})
  endif()
endfunction()

# paxledger_test(MODULE [DEPS module…] [LIBS library…] [LABELS label…])
#
# The program MODULE_test from unit/MODULE/*.cpp, where that folder has any.
function(paxledger_test module)
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS;LABELS" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${module}/*.cpp)
  if(NOT sources OR NOT TARGET paxledger::${module})
    return()
  endif()
  list(TRANSFORM ARG_DEPS PREPEND paxledger::)
  paxledger_test_program(${module}_test SOURCES ${sources} LABELS unit ${ARG_LABELS}
                         LIBS paxledger::${module} ${ARG_DEPS} ${ARG_LIBS})
endfunction()

paxledger_test(base DEPS json)
paxledger_test(watchdog LABELS threads)
paxledger_test(os LABELS threads)
paxledger_test(logging LABELS threads)
paxledger_test(ledger LIBS paxledger::json)
paxledger_test(paxos)
paxledger_test(kv LIBS paxledger::json)
paxledger_test(engine DEPS base ledger paxos kv)
paxledger_test(trace)
paxledger_test(kubernetes)
paxledger_test(wire DEPS wire_client wire_peer wire_log LIBS paxledger::msgpack)
paxledger_test(storage DEPS sim LABELS threads)
paxledger_test(history DEPS sim recipes)
paxledger_test(upkeep DEPS sim recipes)
paxledger_test(sim DEPS old_data)
if(TARGET sim_test)
  # They take longer than all others together. So what disks are put through runs beside the rest.
  set(disks "NodeDisk.*:DiskFaults.*")
  set_tests_properties(sim_test PROPERTIES COST 200 ENVIRONMENT "GTEST_FILTER=-${disks}")
  add_test(NAME simulated_disks COMMAND sim_test --gtest_brief=1 --gtest_filter=${disks}
                                        --gtest_output=xml:${reports}/simulated_disks.xml
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(simulated_disks PROPERTIES LABELS sim TIMEOUT ${seconds_max} COST 190)
endif()
paxledger_test(net DEPS net_peers net_status net_metrics LIBS paxledger::zmq paxledger::msgpack LABELS threads)
paxledger_test(config LIBS paxledger::yaml)
paxledger_test(node LIBS paxledger::zmq paxledger::yaml paxledger::json
               LABELS threads)
paxledger_test(client LIBS paxledger::json paxledger::zmq paxledger::msgpack LABELS threads)
paxledger_test(health DEPS local_cluster zeromq_monitor LIBS paxledger::json)
paxledger_test(local_cluster LIBS paxledger::json paxledger::zmq paxledger::msgpack LABELS threads)
paxledger_test(arguments)
paxledger_test(importer LIBS paxledger::json)
paxledger_test(backup LIBS paxledger::zmq paxledger::msgpack)
paxledger_test(value_diff)
paxledger_test(tracer)
paxledger_test(zmtp)
paxledger_test(zeromq LIBS paxledger::json)
paxledger_test(kube)
paxledger_test(mirror)
paxledger_test(undo)
paxledger_test(console LABELS threads)
paxledger_test(etcd_server LIBS paxledger::http2 LABELS threads)
paxledger_test(cli LIBS paxledger::json paxledger::zmq)
if(TARGET cli_test)
  target_sources(cli_test PRIVATE ${PROJECT_SOURCE_DIR}/cpp/tools/cli/launcher/start_simulator.cpp)
endif()

file(GLOB scenario_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenario/*.cpp)
if(scenario_sources AND TARGET paxledger::sim)
  paxledger_test_program(scenario_test SOURCES ${scenario_sources} LABELS scenario
                         LIBS paxledger::sim)
endif()

add_subdirectory(planted/quick)
add_subdirectory(zeromq)

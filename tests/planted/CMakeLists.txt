# The simulator over generated copies of the sources, which can have any one of the bugs of bugs.json
# (scripts/internal/plant.py): as the programs planted_sim and planted_scenarios, and as the Python module paxledger._planted.
#
# The library `planted` comes first when they are linked, so the ordinary libraries after it use its copies of the core.
# Only the programs have a copy of the client. The Python module takes the ordinary one, which a package has built anyway.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(generated ${PROJECT_BINARY_DIR}/planted)
set(originals)
foreach(folder base core network/wire disk client servers/node/service sim)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/${folder}/*.[ch]pp)
  list(APPEND originals ${sources})
endforeach()
list(FILTER originals EXCLUDE REGEX "/cpp/(base/(json|logging|os|watchdog)|client/membership)/")
set(copies ${originals})
list(TRANSFORM copies REPLACE "^${PROJECT_SOURCE_DIR}/cpp/" "${generated}/")
set(plant ${PROJECT_SOURCE_DIR}/scripts/internal/plant.py)
add_custom_command(OUTPUT ${copies}
                   COMMAND Python3::Interpreter ${plant} ${PROJECT_SOURCE_DIR} ${generated}
                   DEPENDS ${originals} ${plant} ${CMAKE_CURRENT_SOURCE_DIR}/bugs.json
                   COMMENT "Planting bugs into copies of the sources" VERBATIM)
# `paxledger explore` has no planted bugs.
list(FILTER copies EXCLUDE REGEX "/sim/explore/[a-z_]+\\.cpp$")
set(client_copies ${copies})
list(FILTER client_copies INCLUDE REGEX "/planted/client/")
list(REMOVE_ITEM copies ${client_copies})
if(PAXLEDGER_PREBUILT_PLANTED)
  set(generated ${PAXLEDGER_PREBUILT_PLANTED}/planted)
  add_library(planted STATIC ${stand_in})
  target_link_libraries(planted INTERFACE ${PAXLEDGER_PREBUILT_PLANTED}/tests/planted/libplanted.a)
else()
  add_library(planted STATIC ${copies})
endif()
target_include_directories(planted BEFORE PUBLIC ${generated} ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(planted PUBLIC paxledger_options OpenSSL::Crypto Threads::Threads
                                     paxledger::crc32c paxledger::zstd paxledger::msgpack paxledger::json paxledger::sodium
                                     paxledger::unicode paxledger::config paxledger::os paxledger::watchdog)
target_link_libraries(planted INTERFACE $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,MODULE_LIBRARY>:paxledger::client>)
# A planted bug may deserve its warning.
target_compile_options(planted PUBLIC -w)
paxledger_optimise(planted)
# The copies form the same units as the originals: a module, or a part of a module that is split.
set_target_properties(planted PROPERTIES UNITY_BUILD_MODE GROUP)
foreach(copy IN LISTS copies client_copies)
  file(RELATIVE_PATH path ${PROJECT_BINARY_DIR}/planted ${copy})
  string(REGEX MATCH "^((core|network|disk|servers)/)?[a-z]+" module ${path})
  get_source_file_property(part ${PROJECT_SOURCE_DIR}/cpp/${path} DIRECTORY ${PROJECT_SOURCE_DIR}/cpp/${module} UNITY_GROUP)
  cmake_path(GET module FILENAME unit)
  if(part)
    string(APPEND unit _${part})
  endif()
  set_source_files_properties(${copy} PROPERTIES UNITY_GROUP ${unit})
endforeach()
# Failures name the original files.
target_compile_options(planted PUBLIC -fmacro-prefix-map=${generated}/=cpp/)
# No other module of the same process may get a function with a bug.
set_target_properties(planted PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

if(NOT DEFINED SKBUILD)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  add_library(planted_client OBJECT ${client_copies})
  target_link_libraries(planted_client PUBLIC planted)
  set_target_properties(planted_client PROPERTIES UNITY_BUILD_MODE GROUP)
  paxledger_optimise(planted_client)
  add_executable(planted_sim main.cpp)
  target_link_libraries(planted_sim PRIVATE planted_client)

  # A machine that only makes wheels may lack GoogleTest.
  find_package(GTest 1.12)
  if(GTest_FOUND)
    file(GLOB scenarios CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/scenario/*.cpp)
    add_executable(planted_scenarios scenarios.cpp ${scenarios})
    target_link_libraries(planted_scenarios PRIVATE planted_client GTest::gtest)
    target_include_directories(planted_scenarios PRIVATE ${PROJECT_SOURCE_DIR}/tests)
    target_compile_options(planted_scenarios PRIVATE -O0)
    add_dependencies(planted_sim planted_scenarios)  # run.py needs both
  endif()
endif()

if(PAXLEDGER_PYTHON)
  find_package(Python 3.10 REQUIRED COMPONENTS Interpreter Development.Module)
  find_package(pybind11 3 CONFIG REQUIRED)
  pybind11_add_module(planted_module MODULE NO_EXTRAS module.cpp
                      ${PROJECT_SOURCE_DIR}/bindings/sim_binding.cpp)
  target_link_libraries(planted_module PRIVATE planted)
  target_link_options(planted_module PRIVATE LINKER:--exclude-libs,ALL)
  target_compile_options(planted_module PRIVATE -Og)
  target_include_directories(planted_module PRIVATE ${PROJECT_SOURCE_DIR}/bindings)
  set_target_properties(planted_module PROPERTIES OUTPUT_NAME _planted)
  install(TARGETS planted_module LIBRARY DESTINATION paxledger COMPONENT planted)
  install(FILES bugs.json DESTINATION paxledger COMPONENT planted)
endif()

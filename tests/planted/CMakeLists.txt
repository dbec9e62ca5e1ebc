# The simulator over generated copies of the sources, which can have any one of the bugs of bugs.json
# (scripts/internal/plant.py): as the program planted_sim, and as the Python module paxledger._planted. Nothing links them.
#
# The library `planted` comes first when they are linked, so the ordinary libraries after it use its copies of the core.
# Only planted_sim has a copy of the client. The Python module takes the ordinary one, which a package has built anyway.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(generated ${PROJECT_BINARY_DIR}/planted)
set(originals)
foreach(folder base core network/wire disk client sim)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/${folder}/*.[ch]pp)
  list(APPEND originals ${sources})
endforeach()
list(FILTER originals EXCLUDE REGEX "/cpp/(base/(json|logging|watchdog)|client/membership)/")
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
                                     paxledger::node_service paxledger::client)
# A planted bug may deserve its warning.
target_compile_options(planted PUBLIC -w)
# The exercises of the course play a few seeds, but the hunt of planted_sim plays thousands.
paxledger_optimise(planted QUICK "${SKBUILD}")
# The files of each module are one unit, as the originals are.
set_target_properties(planted PROPERTIES UNITY_BUILD_MODE GROUP)
foreach(copy IN LISTS copies)
  file(RELATIVE_PATH path ${PROJECT_BINARY_DIR}/planted ${copy})
  string(REGEX REPLACE "^((core|network|disk)/)?([a-z]+)/.*" "\\3" module ${path})
  set_source_files_properties(${copy} PROPERTIES UNITY_GROUP ${module})
endforeach()
# Failures name the original files.
target_compile_options(planted PUBLIC -fmacro-prefix-map=${generated}/=cpp/)
# No other module of the same process may get a function with a bug.
set_target_properties(planted PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

if(NOT DEFINED SKBUILD)
  add_executable(planted_sim main.cpp ${client_copies})
  target_link_libraries(planted_sim PRIVATE planted)
  set_target_properties(planted_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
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

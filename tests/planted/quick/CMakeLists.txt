# planted_quick: planted_sim with the bugs of a few modules only, for `run.py --quick`. It takes all other modules and all
# headers from this build, and so compiles several times sooner. run.py names the same modules.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/copies)
set(originals)
set(copies)
foreach(module core/paxos core/kv core/engine disk/history disk/upkeep servers/node/service)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/${module}/*.cpp)
  list(APPEND originals ${sources})
  list(TRANSFORM sources REPLACE "^${PROJECT_SOURCE_DIR}/cpp/" "${generated}/")
  list(APPEND copies ${sources})
  cmake_path(GET module FILENAME unit)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${unit})
endforeach()
set(plant ${PROJECT_SOURCE_DIR}/scripts/internal/plant.py)
add_custom_command(OUTPUT ${copies}
                   COMMAND Python3::Interpreter ${plant} ${PROJECT_SOURCE_DIR} ${generated}
                   DEPENDS ${originals} ${plant} ../bugs.json
                   COMMENT "Planting bugs into copies of the sources" VERBATIM)

# The copies define all that these modules define, so the linker takes nothing from their ordinary libraries.
add_executable(planted_quick EXCLUDE_FROM_ALL ../main.cpp ${copies})
target_link_libraries(planted_quick PRIVATE paxledger::sim)
target_include_directories(planted_quick PRIVATE ..)
target_compile_options(planted_quick PRIVATE -w -fmacro-prefix-map=${generated}/=cpp/)
paxledger_optimise(planted_quick QUICK ON)
set_target_properties(planted_quick PROPERTIES UNITY_BUILD_MODE GROUP RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

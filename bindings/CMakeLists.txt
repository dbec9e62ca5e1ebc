# paxledger._core, the module that python/paxledger stands on. Only built where Python and pybind11
# are found, for the programs need neither.
find_package(Python 3.10 REQUIRED COMPONENTS Interpreter Development.Module)
find_package(pybind11 3 CONFIG REQUIRED)

add_library(bindings_options INTERFACE)
target_include_directories(bindings_options INTERFACE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(bindings_options INTERFACE PAXLEDGER_VERSION="${PROJECT_VERSION}")
target_link_libraries(bindings_options INTERFACE paxledger_options paxledger::client paxledger::local_cluster
                                                 paxledger::config paxledger::sim paxledger::old_data paxledger::backup
                                                 paxledger::tracer)

# What is not on the path of a request is optimised less, to build it sooner.
set(tools backup_binding.cpp cluster_binding.cpp faults_binding.cpp lab_binding.cpp module.cpp sim_binding.cpp trace_binding.cpp)
add_library(tool_bindings OBJECT ${tools})
target_link_libraries(tool_bindings PRIVATE bindings_options pybind11::module)
set_target_properties(tool_bindings PROPERTIES CXX_VISIBILITY_PRESET hidden)
paxledger_optimise(tool_bindings QUICK ON)

file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
list(REMOVE_ITEM sources ${tools})
pybind11_add_module(paxledger_core MODULE NO_EXTRAS ${sources})
# The linker takes a template from the first file that has it, so the optimised code must come first.
target_link_libraries(paxledger_core PRIVATE bindings_options tool_bindings)
paxledger_optimise(paxledger_core)
set_target_properties(paxledger_core PROPERTIES OUTPUT_NAME _core
                                                LIBRARY_OUTPUT_DIRECTORY ${PAXLEDGER_BIN_DIR})
install(TARGETS paxledger_core LIBRARY DESTINATION paxledger COMPONENT python)
# What a notebook shows of a cluster.
install(FILES ${PROJECT_BINARY_DIR}/cpp/tools/console/console.js
              ${PROJECT_SOURCE_DIR}/cpp/tools/console/page/console.css
        DESTINATION paxledger COMPONENT python)
# What `paxledger notebooks` copies: the notebooks, and the pages that they link to.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/examples ${PROJECT_SOURCE_DIR}/docs
        DESTINATION paxledger/course COMPONENT course EXCLUDE_FROM_ALL
        FILES_MATCHING REGEX "\\.(ipynb|md|png|svg)$" PATTERN .ipynb_checkpoints EXCLUDE)

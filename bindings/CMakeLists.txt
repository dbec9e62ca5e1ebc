# paxledger._core, the module that python/paxledger stands on. Only built where Python and pybind11
# are found, for the programs need neither.
find_package(Python 3.10 REQUIRED COMPONENTS Interpreter Development.Module)
find_package(pybind11 3 CONFIG REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
pybind11_add_module(paxledger_core MODULE NO_EXTRAS ${sources})
set_target_properties(paxledger_core PROPERTIES OUTPUT_NAME _core
                                                LIBRARY_OUTPUT_DIRECTORY ${PAXLEDGER_BIN_DIR})
target_include_directories(paxledger_core PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(paxledger_core PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")
target_link_libraries(paxledger_core PRIVATE paxledger_options paxledger::client
                                             paxledger::local_cluster paxledger::config
                                             paxledger::sim paxledger::compat paxledger::backup)
install(TARGETS paxledger_core LIBRARY DESTINATION paxledger COMPONENT python)
# What a notebook shows of a cluster.
install(FILES ${PROJECT_BINARY_DIR}/cpp/tools/console/console.js
              ${PROJECT_SOURCE_DIR}/cpp/tools/console/page/console.css
        DESTINATION paxledger COMPONENT python)
# What `paxledger notebooks` copies: the notebooks, and the pages that they link to.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/examples ${PROJECT_SOURCE_DIR}/docs
        DESTINATION paxledger/course COMPONENT course EXCLUDE_FROM_ALL
        FILES_MATCHING REGEX "\\.(ipynb|md|png|svg)$" PATTERN .ipynb_checkpoints EXCLUDE)

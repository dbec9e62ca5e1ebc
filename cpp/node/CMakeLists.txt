# Reading cluster.yaml and changing the list of nodes is a target of its own, so that `control` and
# `cli` share it without the daemon behind it.
paxledger_library(node_configuration address_book.cpp configuration.cpp node_list.cpp quantities.cpp
                  replace_file.cpp typed_path.cpp yaml_section.cpp)
target_link_libraries(paxledger_node_configuration
                      PUBLIC paxledger_options paxledger::base paxledger::ledger paxledger::net
                             paxledger::client paxledger::yaml)
if(TARGET paxledger_node_configuration_prebuilt)
  target_link_libraries(paxledger_node_configuration_prebuilt INTERFACE paxledger::client paxledger::yaml)
endif()
paxledger_build_quickly(node_configuration)

paxledger_module(node DEPS base ledger paxos kv engine wire storage net
                 LIBS paxledger::node_configuration paxledger::zmq paxledger::log
                 PRIVATE_LIBS paxledger::json paxledger::http)
get_target_property(sources paxledger_node SOURCES)
list(FILTER sources EXCLUDE REGEX "/(address_book|configuration|node_list|quantities|replace_file|typed_path|yaml_section)\\.cpp$")
set_property(TARGET paxledger_node PROPERTY SOURCES ${sources})
target_compile_definitions(paxledger_node PUBLIC PAXLEDGER_VERSION="${PROJECT_VERSION}")

paxledger_program(paxledgerd DEPS node LIBS paxledger::cli11)

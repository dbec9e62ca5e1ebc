# Reading cluster.yaml is a target of its own, so that `control` and `cli` share it without the
# daemon behind it.
paxledger_library(node_configuration configuration.cpp quantities.cpp replace_file.cpp yaml_section.cpp)
target_link_libraries(paxledger_node_configuration
                      PUBLIC paxledger_options paxledger::base paxledger::ledger paxledger::net paxledger::yaml)
paxledger_build_quickly(node_configuration)

paxledger_module(node DEPS base ledger paxos kv engine wire storage net
                 LIBS paxledger::node_configuration paxledger::zmq paxledger::log
                 PRIVATE_LIBS paxledger::json paxledger::http)
get_target_property(sources paxledger_node SOURCES)
list(FILTER sources EXCLUDE REGEX "/(configuration|quantities|replace_file|yaml_section)\\.cpp$")
set_property(TARGET paxledger_node PROPERTY SOURCES ${sources})
target_compile_definitions(paxledger_node PUBLIC PAXLEDGER_VERSION="${PROJECT_VERSION}")

paxledger_program(paxledgerd DEPS node LIBS paxledger::cli11)

# The simulator links this part, too.
paxledger_module(node_service PART FOLDERS service DEPS base kv engine wire_client history upkeep config
                 PRIVATE_LIBS paxledger::json)
paxledger_module(node FOLDERS clients peers storage http tracing
                 DEPS base os ledger paxos kv engine trace wire storage history upkeep net_peers net_status net_metrics config membership watchdog logging node_service
                 LIBS paxledger::zmq paxledger::log PRIVATE_LIBS paxledger::json)
target_compile_definitions(paxledger_node PUBLIC PAXLEDGER_VERSION="${PROJECT_VERSION}")

paxledger_program(paxledgerd DEPS node arguments)

paxledger_module(node FOLDERS clients peers storage http
                 DEPS base ledger paxos kv engine wire storage history upkeep net_peers config members logging
                 LIBS paxledger::zmq paxledger::log PRIVATE_LIBS paxledger::json paxledger::http)
target_compile_definitions(paxledger_node PUBLIC PAXLEDGER_VERSION="${PROJECT_VERSION}")

paxledger_program(paxledgerd DEPS node compat usage)

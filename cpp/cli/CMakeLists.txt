paxledger_module(cli DEPS base kv engine ledger client compat control console node_configuration storage
                 PRIVATE_LIBS paxledger::json paxledger::log paxledger::cli11 paxledger::zstd OpenSSL::Crypto Threads::Threads)
get_target_property(sources paxledger_cli SOURCES)
list(FILTER sources EXCLUDE REGEX "/(explore_command|played_world|seed_workers|sim_command|start_simulator)\\.cpp$")
set_property(TARGET paxledger_cli PROPERTY SOURCES ${sources})
target_compile_definitions(paxledger_cli PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")
paxledger_build_quickly(cli)

# Two programs with the same command line. The simulator takes as long to build as the rest of
# `paxledger`, and nobody who starts a cluster should wait for it.
paxledger_program(paxledger SOURCES start_simulator.cpp DEPS cli LIBS paxledger::json paxledger::cli11)
paxledger_program(paxledger-sim SOURCES explore_command.cpp played_world.cpp seed_workers.cpp sim_command.cpp
                  DEPS cli sim LIBS paxledger::json paxledger::cli11 paxledger::log)

paxledger_module(cli FOLDERS keys import coordination history cluster members recovery compat
                 DEPS base kv recipes engine ledger client compat control console config storage history terminal readable
                 PRIVATE_LIBS paxledger::etcd_store paxledger::json paxledger::log paxledger::cli11 paxledger::zstd OpenSSL::Crypto Threads::Threads)
target_compile_definitions(paxledger_cli PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")
paxledger_build_quickly(cli)

# Two programs with the same command line. The simulator takes as long to build as the rest of
# `paxledger`, and nobody who starts a cluster should wait for it.
paxledger_program(paxledger FOLDER launcher DEPS cli LIBS paxledger::json paxledger::cli11)
paxledger_program(paxledger-sim FOLDER simulator DEPS cli sim LIBS paxledger::json paxledger::cli11 paxledger::log)

# The load of `paxledger bench` is fully optimised, because it shares the processors with what it measures.
paxledger_module(cli_load PART FOLDERS load DEPS base kv client terminal PRIVATE_LIBS paxledger::json)
paxledger_module(cli QUICK FOLDERS keys coordination history kube mirror cluster membership recovery
                 UNITS history+kube+mirror+keys cluster+membership+recovery+coordination+.
                 DEPS base kv kubernetes recipes engine ledger client old_data health local_cluster console config storage history terminal value_diff kube arguments importer backup mirror undo admin verify trace tracer logging cli_load zeromq zeromq_monitor
                 PRIVATE_LIBS paxledger::etcd_store paxledger::json paxledger::log OpenSSL::Crypto Threads::Threads)
target_compile_definitions(paxledger_cli PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")

# Two programs with the same command line. The simulator takes as long to build as the rest of
# `paxledger`, and nobody who starts a cluster should wait for it.
paxledger_program(paxledger QUICK FOLDER launcher DEPS cli LIBS paxledger::json)
paxledger_program(paxledger-sim QUICK FOLDER simulator DEPS cli sim LIBS paxledger::json paxledger::log)

configure_file(kube/kubectl-paxledger ${PAXLEDGER_BIN_DIR}/kubectl-paxledger COPYONLY)

# The programs write their own manual pages and completions, so they must run on this machine.
if(TARGET program_paxledger AND NOT CMAKE_CROSSCOMPILING)
  install(CODE "set(programs \"$<TARGET_FILE_DIR:program_paxledger>\")" COMPONENT server)
  install(SCRIPT install_help.cmake COMPONENT server)
endif()

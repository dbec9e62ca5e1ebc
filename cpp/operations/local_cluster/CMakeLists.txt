paxledger_module(local_cluster QUICK FOLDERS bus companions edits
                 DEPS base os client config membership storage wire_peer
                 PRIVATE_LIBS paxledger::json paxledger::log)

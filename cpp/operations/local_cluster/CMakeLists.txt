paxledger_module(local_cluster QUICK FOLDERS companions edits nodes supervision
                 DEPS base os client config health membership storage wire_peer
                 PRIVATE_LIBS paxledger::json paxledger::log)

paxledger_module(admin QUICK DEPS base os net ledger kv config client membership health local_cluster backup terminal
                 PRIVATE_LIBS paxledger::log)

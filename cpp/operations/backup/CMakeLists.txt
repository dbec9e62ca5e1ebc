paxledger_module(backup QUICK FOLDERS files save replay restore
                 DEPS base os ledger kv engine storage history config client membership terminal health local_cluster etcd_store
                 PRIVATE_LIBS paxledger::zstd paxledger::zip)

paxledger_module(backup QUICK FOLDERS files save replay restore
                 DEPS base net ledger kv engine storage history config client members terminal control etcd_store
                 PRIVATE_LIBS paxledger::zstd)

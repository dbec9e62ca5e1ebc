paxledger_module(kube QUICK FOLDERS objects plans bursts
                 DEPS base os kv kubernetes client value_diff terminal arguments PRIVATE_LIBS paxledger::json paxledger::log)

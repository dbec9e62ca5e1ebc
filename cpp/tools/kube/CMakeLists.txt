paxledger_module(kube QUICK DEPS base kv client value_diff terminal arguments PRIVATE_LIBS paxledger::json paxledger::log)

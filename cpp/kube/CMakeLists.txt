paxledger_module(kube QUICK DEPS base kv client readable terminal usage PRIVATE_LIBS paxledger::json paxledger::log)

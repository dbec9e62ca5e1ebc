paxledger_module(undo QUICK DEPS base os kv kubernetes recipes client config etcd_client kube mirror
                 PRIVATE_LIBS paxledger::log)

paxledger_module(mirror QUICK DEPS base os kv client config etcd_store etcd_client PRIVATE_LIBS paxledger::log)

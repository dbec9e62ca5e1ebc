paxledger_module(mirror QUICK DEPS base net kv client config etcd_store etcd_client PRIVATE_LIBS paxledger::log)

paxledger_module(membership QUICK DEPS base os kv client config)

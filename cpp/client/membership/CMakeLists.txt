paxledger_module(membership QUICK DEPS base kv client config)

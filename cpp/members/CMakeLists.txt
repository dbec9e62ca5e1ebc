paxledger_module(members QUICK DEPS base kv client config)

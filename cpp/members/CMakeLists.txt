paxledger_module(members DEPS base kv client config)
paxledger_build_quickly(members)

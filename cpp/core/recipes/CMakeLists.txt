paxledger_module(recipes DEPS base kv)

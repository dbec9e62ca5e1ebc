paxledger_module(recipes FOLDERS compat DEPS base kv)

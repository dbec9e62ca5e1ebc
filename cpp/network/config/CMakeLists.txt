paxledger_module(config QUICK FOLDERS compat DEPS base os ledger kv net LIBS paxledger::yaml)

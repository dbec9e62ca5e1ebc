paxledger_module(config QUICK DEPS base os ledger kv net LIBS paxledger::yaml)

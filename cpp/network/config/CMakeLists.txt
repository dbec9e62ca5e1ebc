paxledger_module(config QUICK DEPS base os ledger kv net LIBS paxledger::yaml PRIVATE_LIBS paxledger::unicode)

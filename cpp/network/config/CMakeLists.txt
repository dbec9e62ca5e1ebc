paxledger_module(config QUICK FOLDERS compat DEPS base ledger kv net LIBS paxledger::yaml)

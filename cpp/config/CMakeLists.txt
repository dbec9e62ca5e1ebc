paxledger_module(config FOLDERS compat DEPS base ledger kv net LIBS paxledger::yaml)
paxledger_build_quickly(config)

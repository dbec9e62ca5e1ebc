paxledger_module(config FOLDERS compat DEPS base ledger net client LIBS paxledger::yaml)
paxledger_build_quickly(config)

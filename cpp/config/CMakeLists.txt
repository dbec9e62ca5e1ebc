paxledger_module(config DEPS base ledger net client LIBS paxledger::yaml)
paxledger_build_quickly(config)

paxledger_module(config FOLDERS compat DEPS base ledger kv net LIBS paxledger::yaml PRIVATE_LIBS paxledger::log)
paxledger_build_quickly(config)

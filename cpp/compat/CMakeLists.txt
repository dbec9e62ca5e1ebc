paxledger_module(compat DEPS base ledger kv engine wire_client storage PRIVATE_LIBS paxledger::json paxledger::log)
paxledger_build_quickly(compat)

paxledger_module(compat QUICK DEPS base ledger kv engine wire_client storage logging PRIVATE_LIBS paxledger::json paxledger::log)

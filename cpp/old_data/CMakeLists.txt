paxledger_module(old_data QUICK DEPS base ledger kv engine storage PRIVATE_LIBS paxledger::json paxledger::log)

paxledger_module(verify QUICK DEPS base ledger kv engine storage history upkeep client old_data terminal backup admin
                 PRIVATE_LIBS paxledger::json paxledger::log)

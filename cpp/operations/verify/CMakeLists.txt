paxledger_module(verify QUICK DEPS base ledger kv engine storage history client compat terminal backup admin
                 PRIVATE_LIBS paxledger::json paxledger::log)

paxledger_module(upkeep FOLDERS chores repair peers messages
                 DEPS base ledger kv engine storage history)

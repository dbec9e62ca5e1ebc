paxledger_module(upkeep FOLDERS chores repair peers DEPS base ledger kv engine storage history)

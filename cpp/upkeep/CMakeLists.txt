paxledger_module(upkeep FOLDERS chores holes peers DEPS base ledger kv engine storage history)

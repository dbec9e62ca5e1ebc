paxledger_module(history DEPS base ledger kv storage)

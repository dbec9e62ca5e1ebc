paxledger_module(kv DEPS base ledger)

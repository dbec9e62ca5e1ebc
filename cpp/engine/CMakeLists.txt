paxledger_module(engine DEPS base ledger paxos kv recipes)

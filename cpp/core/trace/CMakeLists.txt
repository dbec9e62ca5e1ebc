paxledger_module(trace DEPS base ledger paxos kv engine PRIVATE_LIBS paxledger::json)

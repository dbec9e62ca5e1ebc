paxledger_module(sim FOLDERS disk checks world faults plan run explore
                 DEPS base ledger paxos kv recipes engine wire_client wire_peer storage history upkeep
                 LIBS paxledger::json)

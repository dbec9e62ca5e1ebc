paxledger_module(sim FOLDERS disk checks world faults plan run phases programs activities explore
                 UNITS world+disk+explore checks+plan+faults run+phases programs+activities
                 DEPS base ledger paxos kv recipes engine trace wire_client wire_peer storage history upkeep client node_service
                 LIBS paxledger::json)

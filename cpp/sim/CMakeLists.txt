paxledger_module(sim FOLDERS disk checks world faults plan run explore
                 DEPS base ledger paxos kv recipes engine wire storage LIBS paxledger::json)

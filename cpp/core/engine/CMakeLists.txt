paxledger_module(engine FOLDERS consensus state writes reads watches catch_up checkpoints membership
                 DEPS base ledger paxos kv recipes)

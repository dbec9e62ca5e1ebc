paxledger_module(wire FOLDERS client peer log
                 DEPS base paxos kv ledger PRIVATE_LIBS paxledger::msgpack)

# A library for each protocol, so that clients need nothing of Paxos.
paxledger_module(wire DEPS base PRIVATE_LIBS paxledger::msgpack)
paxledger_module(wire_client PART FOLDERS client DEPS wire kv ledger PRIVATE_LIBS paxledger::msgpack)
paxledger_module(wire_peer PART FOLDERS peer DEPS wire paxos kv ledger PRIVATE_LIBS paxledger::msgpack)
paxledger_module(wire_log PART FOLDERS log DEPS wire paxos PRIVATE_LIBS paxledger::msgpack)

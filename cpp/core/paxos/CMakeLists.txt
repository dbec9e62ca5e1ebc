paxledger_module(paxos DEPS base)

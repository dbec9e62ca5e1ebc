
paxledger_module(client DEPS base kv recipes ledger wire net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)

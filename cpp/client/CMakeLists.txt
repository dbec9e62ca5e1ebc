
paxledger_module(client DEPS base kv ledger wire net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)

paxledger_module(logging LIBS paxledger::log)

paxledger_module(logging DEPS base watchdog LIBS paxledger::log)

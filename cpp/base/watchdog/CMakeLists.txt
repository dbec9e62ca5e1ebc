paxledger_module(watchdog LIBS Threads::Threads)

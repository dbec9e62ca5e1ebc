paxledger_module(os DEPS base watchdog LIBS Threads::Threads)

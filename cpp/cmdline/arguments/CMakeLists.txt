paxledger_module(arguments QUICK DEPS base net config PRIVATE_LIBS paxledger::cli11)

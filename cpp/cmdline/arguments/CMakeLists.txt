paxledger_module(arguments QUICK DEPS base os config PRIVATE_LIBS paxledger::cli11)

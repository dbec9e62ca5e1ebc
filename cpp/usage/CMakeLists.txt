paxledger_module(usage QUICK DEPS base net config PRIVATE_LIBS paxledger::cli11)

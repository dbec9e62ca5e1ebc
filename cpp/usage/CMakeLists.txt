paxledger_module(usage DEPS base net config PRIVATE_LIBS paxledger::cli11)
paxledger_build_quickly(usage)

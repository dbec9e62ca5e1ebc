paxledger_module(readable DEPS base terminal PRIVATE_LIBS paxledger::json paxledger::log)
paxledger_build_quickly(readable)

paxledger_module(readable QUICK DEPS base terminal PRIVATE_LIBS paxledger::json paxledger::log)

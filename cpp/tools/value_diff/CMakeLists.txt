paxledger_module(value_diff QUICK DEPS base terminal PRIVATE_LIBS paxledger::json paxledger::log)

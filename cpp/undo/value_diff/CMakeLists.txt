paxledger_module(value_diff QUICK DEPS base kubernetes terminal PRIVATE_LIBS paxledger::json paxledger::log)

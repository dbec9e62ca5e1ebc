paxledger_module(terminal QUICK DEPS base os net client config membership arguments
                 PRIVATE_LIBS paxledger::json paxledger::log paxledger::unicode)

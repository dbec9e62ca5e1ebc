paxledger_module(importer QUICK DEPS base os kv recipes client config terminal PRIVATE_LIBS paxledger::json paxledger::log)

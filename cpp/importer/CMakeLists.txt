paxledger_module(importer DEPS base net kv recipes client config terminal PRIVATE_LIBS paxledger::json paxledger::log)
paxledger_build_quickly(importer)

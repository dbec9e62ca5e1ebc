paxledger_module(health QUICK FOLDERS bus DEPS base os client config
                 PRIVATE_LIBS paxledger::json paxledger::log)

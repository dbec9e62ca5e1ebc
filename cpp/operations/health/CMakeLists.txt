paxledger_module(health QUICK FOLDERS bus DEPS base os client config zeromq_report
                 PRIVATE_LIBS paxledger::json paxledger::log)

paxledger_module(control QUICK DEPS base client config members storage wire_peer
                 PRIVATE_LIBS paxledger::json paxledger::log)

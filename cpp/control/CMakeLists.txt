paxledger_module(control DEPS base client config members storage wire_peer
                 PRIVATE_LIBS paxledger::json paxledger::log)
paxledger_build_quickly(control)

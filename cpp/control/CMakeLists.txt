paxledger_module(control DEPS base client config members storage
                 PRIVATE_LIBS paxledger::json paxledger::log)
paxledger_build_quickly(control)

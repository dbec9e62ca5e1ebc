paxledger_module(terminal DEPS base net client config members usage
                 PRIVATE_LIBS paxledger::json paxledger::log OpenSSL::Crypto)
paxledger_build_quickly(terminal)

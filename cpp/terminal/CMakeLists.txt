paxledger_module(terminal QUICK DEPS base net client config members usage
                 PRIVATE_LIBS paxledger::json paxledger::log OpenSSL::Crypto)

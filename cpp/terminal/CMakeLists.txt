paxledger_module(terminal DEPS base net client config members
                 PRIVATE_LIBS paxledger::json paxledger::log paxledger::cli11 OpenSSL::Crypto)
paxledger_build_quickly(terminal)

paxledger_module(ledger DEPS base PRIVATE_LIBS OpenSSL::Crypto paxledger::sodium)

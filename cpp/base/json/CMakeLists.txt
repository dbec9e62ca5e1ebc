paxledger_module(json DEPS base LIBS nlohmann_json::nlohmann_json PRIVATE_LIBS OpenSSL::Crypto paxledger::sodium)

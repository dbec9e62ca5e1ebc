paxledger_module(json LIBS nlohmann_json::nlohmann_json)

paxledger_module(kubernetes QUICK DEPS base json)

paxledger_module(zmtp PART FOLDERS zmtp DEPS base)
paxledger_module(zeromq_monitor PART QUICK FOLDERS monitor DEPS base os json net config client
                 PRIVATE_LIBS paxledger::http OpenSSL::Crypto)
target_compile_definitions(paxledger_zeromq_monitor PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")
# The loops over single messages are in these, and the rest mostly waits.
paxledger_module(zeromq_logic PART FOLDERS logic DEPS base kv recipes client LIBS paxledger::zmtp)
paxledger_module(zeromq QUICK FOLDERS sockets senders subscribers workers
                 DEPS base os ledger kv recipes net client config logging zeromq_logic zeromq_monitor
                 PRIVATE_LIBS paxledger::log)

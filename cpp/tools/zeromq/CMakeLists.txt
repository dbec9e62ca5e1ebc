paxledger_module(zmtp PART FOLDERS zmtp DEPS base)
paxledger_module(zeromq_monitor PART QUICK FOLDERS monitor DEPS base json net config client
                 PRIVATE_LIBS paxledger::http OpenSSL::Crypto)
target_compile_definitions(paxledger_zeromq_monitor PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")

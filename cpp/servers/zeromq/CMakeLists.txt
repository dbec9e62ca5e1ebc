paxledger_module(zmtp PART FOLDERS zmtp DEPS base)
# The commands that read the front's report link this part, too.
paxledger_module(zeromq_report PART QUICK FOLDERS report DEPS base os PRIVATE_LIBS paxledger::json)
paxledger_module(zeromq_monitor PART QUICK FOLDERS monitor
                 DEPS base os net net_status net_metrics config client zeromq_report)
paxledger_module(zeromq_logic PART FOLDERS logic DEPS base kv recipes client LIBS paxledger::zmtp)
paxledger_module(zeromq_journal PART FOLDERS journal DEPS base os storage)
paxledger_module(zeromq FOLDERS curve sockets senders requests subscribers workers
                 DEPS base os ledger kv recipes net client config logging zeromq_logic zeromq_journal zeromq_monitor
                 PRIVATE_LIBS paxledger::log paxledger::sodium)
target_compile_definitions(paxledger_zeromq PRIVATE PAXLEDGER_VERSION="${PROJECT_VERSION}")

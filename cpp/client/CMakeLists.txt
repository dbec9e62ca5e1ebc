
paxledger_module(client FOLDERS transport transport/dispatch keys history coordination bus proofs
                 UNITS transport+transport/dispatch keys+history+proofs bus+coordination
                 DEPS base os kv kubernetes recipes ledger wire_client net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)


paxledger_module(client FOLDERS transport transport/dispatch keys history coordination bus proofs compat bus/compat
                 UNITS transport+transport/dispatch+compat keys+history+proofs bus+bus/compat+coordination
                 DEPS base os kv kubernetes recipes ledger wire_client net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)

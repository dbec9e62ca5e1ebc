
paxledger_module(client FOLDERS transport transport/dispatch keys coordination proofs compat
                                coordination/compat
                 UNITS transport+transport/dispatch+compat keys+proofs coordination+coordination/compat
                 DEPS base os kv kubernetes recipes ledger wire_client net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)

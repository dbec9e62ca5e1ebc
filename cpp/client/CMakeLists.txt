
paxledger_module(client FOLDERS transport keys coordination proofs compat coordination/compat
                 UNITS transport+compat keys+proofs coordination+coordination/compat
                 DEPS base kv kubernetes recipes ledger wire_client net LIBS Threads::Threads PRIVATE_LIBS paxledger::json)

paxledger_module(kv FOLDERS tree commands transactions leases sessions changes topics
                 DEPS base ledger)

paxledger_module(kv FOLDERS tree commands transactions leases sessions changes
                 DEPS base ledger)

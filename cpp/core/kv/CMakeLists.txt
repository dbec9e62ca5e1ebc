paxledger_module(kv FOLDERS tree commands transactions leases sessions changes topics mirror
                 DEPS base ledger)

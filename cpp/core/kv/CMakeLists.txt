paxledger_module(kv FOLDERS tree commands transactions leases sessions changes runs topics
                            topics_as_keys mirror
                 DEPS base ledger)

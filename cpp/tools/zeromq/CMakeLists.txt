paxledger_module(zmtp PART FOLDERS zmtp DEPS base)

paxledger_module(net FOLDERS addresses polling sockets clients DEPS base os wire_client LIBS paxledger::zmq)
paxledger_module(net_peers PART FOLDERS peers DEPS net watchdog wire_peer)

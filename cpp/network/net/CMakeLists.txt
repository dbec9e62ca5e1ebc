paxledger_module(net FOLDERS addresses polling sockets clients DEPS base os wire_client LIBS paxledger::zmq)
paxledger_module(net_peers PART FOLDERS peers DEPS net watchdog wire_peer)
# Only servers link these two, so that clients need no HTTP library.
paxledger_module(net_status PART QUICK FOLDERS status DEPS net PRIVATE_LIBS paxledger::http OpenSSL::Crypto)
paxledger_module(net_metrics PART QUICK FOLDERS metrics DEPS base PRIVATE_LIBS paxledger::log)

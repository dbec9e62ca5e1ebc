paxledger_module(net FOLDERS addresses polling sockets peers clients
                 DEPS base wire LIBS paxledger::zmq)

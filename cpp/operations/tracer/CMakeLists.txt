paxledger_module(tracer DEPS base os trace client LIBS Threads::Threads)

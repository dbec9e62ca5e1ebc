paxledger_module(tracer DEPS base trace client LIBS Threads::Threads)

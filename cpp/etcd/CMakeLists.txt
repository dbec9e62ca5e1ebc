# What the etcd front and the tools share. Each subfolder is a library.
paxledger_module(etcd_store QUICK FOLDERS store DEPS base os kv LIBS OpenSSL::Crypto Threads::Threads)
paxledger_module(etcd_tls QUICK FOLDERS tls DEPS base LIBS OpenSSL::Crypto)
paxledger_module(etcd_client QUICK FOLDERS client DEPS base os kv net config etcd_tls PRIVATE_LIBS paxledger::http2 OpenSSL::SSL)

# The client uses only the headers of `api`, so the library is built only with the front.
if(TARGET paxledger::http1)
  paxledger_module(etcd_api FOLDERS api DEPS base PRIVATE_LIBS paxledger::json)
endif()

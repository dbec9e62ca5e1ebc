# Each subfolder is a library, so this folder holds no source but main.cpp.
paxledger_module(etcd_store QUICK FOLDERS store DEPS base kv net LIBS OpenSSL::Crypto Threads::Threads)
paxledger_module(etcd_tls QUICK FOLDERS tls DEPS base LIBS OpenSSL::Crypto)
paxledger_module(etcd_client QUICK FOLDERS client DEPS base kv net config etcd_tls PRIVATE_LIBS paxledger::http2 OpenSSL::SSL)

# The front is built where its libraries are installed (scripts/install-deps etcd).
if(NOT TARGET paxledger::protobuf)
  return()
endif()

paxledger_module(etcd_api FOLDERS api DEPS base
                 PRIVATE_LIBS paxledger::protobuf paxledger::json OpenSSL::Crypto)
paxledger_module(etcd_server FOLDERS server DEPS base net etcd_tls LIBS paxledger::etcd_api
                 PRIVATE_LIBS paxledger::http2 paxledger::http1 OpenSSL::SSL)
paxledger_module(etcd_service FOLDERS service auth operation DEPS base logging kv client ledger
                 LIBS paxledger::etcd_server paxledger::etcd_store
                 PRIVATE_LIBS paxledger::json paxledger::log paxledger::bcrypt)
paxledger_program(paxledger-etcd FOLDER program DEPS logging arguments terminal config net
                  LIBS paxledger::etcd_service paxledger::json)

# The front is built where its libraries are installed (scripts/install-deps etcd).
if(NOT TARGET paxledger::http1)
  return()
endif()

paxledger_module(etcd_server FOLDERS server DEPS base os net etcd_tls LIBS paxledger::etcd_api
                 PRIVATE_LIBS paxledger::http2 paxledger::http1 OpenSSL::SSL)
paxledger_module(etcd_service FOLDERS service auth operation DEPS base os logging kv client ledger net_metrics
                 LIBS paxledger::etcd_server paxledger::etcd_store
                 PRIVATE_LIBS paxledger::json paxledger::log paxledger::bcrypt)
paxledger_program(paxledger-etcd FOLDER program DEPS logging arguments terminal config net
                  LIBS paxledger::etcd_service paxledger::json)

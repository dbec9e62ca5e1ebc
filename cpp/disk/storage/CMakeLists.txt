find_package(PkgConfig REQUIRED)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
paxledger_module(storage FOLDERS disk log blocks snapshots recovery
                 DEPS base os watchdog ledger wire_log LIBS Threads::Threads PRIVATE_LIBS paxledger::crc32c paxledger::zstd)

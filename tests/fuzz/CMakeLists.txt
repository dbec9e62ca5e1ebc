# The program `fuzz`: the parsers alone, under AddressSanitizer and UndefinedBehaviorSanitizer.
# It is a project of its own, because it needs Clang and only a part of each module. scripts/fuzz builds it.
cmake_minimum_required(VERSION 3.25)
project(paxledger_fuzz CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
get_filename_component(root ../.. ABSOLUTE)
include(${root}/cmake/Dependencies.cmake)
include(${root}/cmake/Jobs.cmake)

include_directories(${root}/cpp ${root}/tests)
add_compile_definitions(_GLIBCXX_ASSERTIONS)
# The checks that are left out add code to nearly every use of a pointer, which AddressSanitizer checks anyway.
add_compile_options(-w -ffunction-sections -fdata-sections -fsanitize=fuzzer-no-link,address,undefined
                    -fno-sanitize=null,alignment,vptr,function,pointer-overflow -fno-sanitize-recover=all
                    -fsanitize-ignorelist=${PROJECT_SOURCE_DIR}/ignorelist.txt
                    -fsanitize-coverage-ignorelist=${PROJECT_SOURCE_DIR}/ignorelist.txt)
# The linker drops all functions that no target reaches, so what only those call need not be compiled.
add_link_options(-fsanitize=fuzzer,address,undefined LINKER:--gc-sections,-z,start-stop-gc)
link_libraries(paxledger::http1 paxledger::http2 paxledger::log paxledger::msgpack paxledger::sodium
               paxledger::unicode paxledger::yaml paxledger::zip paxledger::zmq paxledger::zstd
               nlohmann_json::nlohmann_json OpenSSL::SSL)

add_library(headers OBJECT zero_checksum.cpp)
target_precompile_headers(headers PRIVATE <bits/stdc++.h> <fmt/format.h> <nlohmann/json.hpp>)

add_executable(fuzz $<TARGET_OBJECTS:headers>)

# fuzz_unit(NAME PATTERN…) compiles the files cpp/PATTERN.cpp as one unit.
function(fuzz_unit name)
  list(TRANSFORM ARGN REPLACE ".+" "${root}/cpp/\\0.cpp")
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  list(FILTER sources EXCLUDE REGEX "/(crc32c|zero_checksum)\\.cpp$")
  add_library(${name} OBJECT ${sources})
  target_precompile_headers(${name} REUSE_FROM headers)
  target_link_libraries(fuzz PRIVATE ${name})
endfunction()

fuzz_unit(targets ../tests/fuzz/*)
fuzz_unit(state base/* core/ledger/* core/kv/* core/kv/*/* core/paxos/ballot core/paxos/records
          core/engine/state/applied* core/engine/checkpoints/snapshot core/engine/membership/membership_change
          core/engine/writes/batch)
fuzz_unit(os base/os/*)
fuzz_unit(client_wire network/wire/* network/wire/client/*)
fuzz_unit(peer_wire network/wire/peer/* disk/upkeep/peers/messages)
fuzz_unit(files network/wire/log/* disk/storage/* disk/storage/disk/* disk/storage/log/log_format*
          disk/storage/log/log_scan* disk/storage/blocks/block_file* disk/storage/blocks/compressed_file*
          disk/storage/snapshots/snapshot_file* disk/storage/recovery/verify* disk/history/base disk/history/base_doubts
          disk/history/segment* disk/history/table*)
fuzz_unit(proofs operations/backup/files/* client/proofs/answer client/proofs/receipt client/proofs/trust
          client/transport/files)
fuzz_unit(configuration network/config/* network/net/* network/net/addresses/address
          network/net/polling/descriptors network/net/polling/loop network/net/polling/selector
          network/net/polling/wakeup network/net/peers/link_filter network/net/sockets/curve
          network/net/sockets/frame_meter network/net/sockets/local_* network/net/sockets/socket_owner
          network/net/addresses/foreign_host servers/etcd/program/option_file servers/etcd/program/option_table
          servers/etcd/program/option_values)
fuzz_unit(text base/json/* cmdline/terminal/* operations/importer/* undo/value_diff/*)
fuzz_unit(zmtp servers/zeromq/zmtp/* servers/zeromq/curve/* servers/zeromq/sockets/output*
          servers/zeromq/sockets/session)
fuzz_unit(journal servers/zeromq/journal/* base/watchdog/*)
fuzz_unit(kube core/kubernetes/* cmdline/arguments/words undo/kube/objects/kinds undo/kube/objects/manifest
          undo/kube/objects/rules undo/kube/objects/served_version undo/kube/plans/services)
fuzz_unit(commands tools/cli/history/export_file tools/cli/history/block_view tools/cli/keys/transaction_json
          operations/admin/token servers/node/*/admin servers/node/*/prove_argument cmdline/arguments/option
          client/history/diff_filter client/keys/likely_mistakes client/transport/node_status
          tools/console/command_fields operations/local_cluster/fault_record operations/local_cluster/process old_data/old_block
          old_data/old_directory old_data/old_export old_data/old_log old_data/sim_case)
fuzz_unit(etcd etcd/api/* servers/etcd/server/*)
fuzz_unit(etcd_store etcd/store/* servers/etcd/auth/tokens)
fuzz_unit(simulator sim/checks/model* sim/disk/simulated_disk* sim/plan/plan_json sim/faults/fault sim/plan/profile)

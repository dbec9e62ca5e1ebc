# For bench/instructions.py. Not part of the default build.
add_executable(paxledger_writes EXCLUDE_FROM_ALL writes.cpp)
target_link_libraries(paxledger_writes PRIVATE paxledger_options paxledger::engine paxledger::node
                      paxledger::storage)
set_target_properties(paxledger_writes PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                      ${PROJECT_BINARY_DIR}/bench)

add_executable(paxledger_proofs EXCLUDE_FROM_ALL proofs.cpp)
target_link_libraries(paxledger_proofs PRIVATE paxledger::kv)

# For bench/coordination.py.
add_executable(paxledger_coordination EXCLUDE_FROM_ALL coordination.cpp)
target_link_libraries(paxledger_coordination PRIVATE paxledger_options paxledger::client)
set_target_properties(paxledger_coordination PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                      ${PROJECT_BINARY_DIR}/bench)

# For bench/clients.py.
add_executable(paxledger_echo EXCLUDE_FROM_ALL echo.cpp)
target_link_libraries(paxledger_echo PRIVATE paxledger_options paxledger::zmq)
set_target_properties(paxledger_echo PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                      ${PROJECT_BINARY_DIR}/bench)

# For bench/zeromq.py and bench/zeromq_overload.py.
add_executable(paxledger_zeromq_load EXCLUDE_FROM_ALL zeromq_load.cpp)
target_link_libraries(paxledger_zeromq_load PRIVATE paxledger_options paxledger::zmq)
add_executable(paxledger_zeromq_overload EXCLUDE_FROM_ALL zeromq_overload.cpp)
target_link_libraries(paxledger_zeromq_overload PRIVATE paxledger_options paxledger::zmq)
add_executable(paxledger_client_load EXCLUDE_FROM_ALL client_load.cpp)
target_link_libraries(paxledger_client_load PRIVATE paxledger_options client_library)
set_target_properties(paxledger_zeromq_load paxledger_zeromq_overload paxledger_client_load
                      PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bench)

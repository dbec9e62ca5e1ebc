# Read by find_package(paxledger). Defines the target paxledger::client.
include("${CMAKE_CURRENT_LIST_DIR}/paxledger-targets.cmake")

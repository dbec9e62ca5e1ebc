# The C++ programs of scripts/test-zeromq. No other target builds them.
add_executable(zeromq_peer EXCLUDE_FROM_ALL programs/cpp/peer.cpp)
target_link_libraries(zeromq_peer PRIVATE paxledger_options paxledger::zmq)

file(GLOB comparison_sources CONFIGURE_DEPENDS comparison/*.cpp)
add_executable(zmtp_comparison EXCLUDE_FROM_ALL ${comparison_sources})
target_link_libraries(zmtp_comparison PRIVATE paxledger_options paxledger::zmtp paxledger::zmq GTest::gtest_main)
target_include_directories(zmtp_comparison PRIVATE ${PROJECT_SOURCE_DIR}/tests)

target_compile_options(zeromq_peer PRIVATE -O0)
target_compile_options(zmtp_comparison PRIVATE -O0)
set_target_properties(zeromq_peer zmtp_comparison PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

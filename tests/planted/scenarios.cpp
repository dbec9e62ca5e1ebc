// The tests of tests/scenario, with one planted bug.
//
//   planted_scenarios N [OPTION OF GOOGLETEST…]     Bug 0 is none.
#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#include "planted.hpp"

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc != 2) {
    std::fputs("usage: planted_scenarios N [OPTION OF GOOGLETEST…]\n", stderr);
    return 2;
  }
  paxledger::planted::chosen = std::stoi(argv[1]);
  return RUN_ALL_TESTS();
}

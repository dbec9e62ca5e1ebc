// Which of the planted bugs this thread has. Only generated copies of the sources include this.
#pragma once

namespace paxledger::planted {

// Shows, in a stripped file too, that it has such code. tests/python/project/test_wheel.py looks
// for it.
[[gnu::used]] inline constexpr char kMark[] = "compiled with planted bugs";

inline constinit thread_local int chosen = 0;  // 0: none
inline bool is(int number) {
  return chosen == number;
}

}  // namespace paxledger::planted

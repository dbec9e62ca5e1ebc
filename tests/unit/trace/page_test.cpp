#include "core/trace/page.hpp"

#include <gtest/gtest.h>

namespace paxledger::trace {
namespace {

Page page_with_promise(const std::string& commands) {
  const paxos::Ballot ballot{Epoch(1), Round(2), NodeId(3)};
  return {.node = NodeId(2),
          .events = {
              {.kind = EventKind::arrived,
               .peer = NodeId(1),
               .name = "Promise",
               .summary = {.ballot = ballot,
                           .slot = Slot(7),
                           .reported = {{Slot(8), {Epoch(1), Round(1), NodeId(1)}, commands}}}}}};
}

TEST(Page, KeepsWhatAPromiseReports) {
  const auto page = parse_page(encode_page(page_with_promise("put a x…")));
  EXPECT_EQ(line_of(page->events.at(0)),
            "← 1  Promise   ballot 1.2.3  slot 7  reports (slot 8, ballot 1.1.1: put a x…)");
}

TEST(Page, EscapesWhatANodeHasNotEscaped) {
  const auto page = parse_page(encode_page(page_with_promise("\x1b[2J\n")));
  EXPECT_EQ(page->events.at(0).summary.reported.at(0).commands, "\\x1b[2J\\x0a");
}

TEST(Page, IsRefusedIfItIsCutWithinAnEvent) {
  const std::string whole = encode_page(page_with_promise("put a x"));
  for (std::size_t size = encode_page({}).size() + 1; size < whole.size(); ++size) {
    EXPECT_FALSE(parse_page(whole.substr(0, size)).ok()) << size;
  }
}

TEST(Query, IsRefusedIfMalformed) {
  for (const char* text : {"[", "7", R"({"next": -1})", R"({"heartbeats": 1})", R"({"a": 1})"}) {
    EXPECT_FALSE(parse_query(text).ok()) << text;
  }
}

}  // namespace
}  // namespace paxledger::trace

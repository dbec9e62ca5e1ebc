#include "servers/node/http/pages.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace paxledger::node {
namespace {

using net::StatusPage;

std::string page_or_refusal(StatusPages& pages, StatusPage page) {
  const auto body = pages(page);
  return body ? *body : "503 " + body.error().message;
}

TEST(StatusPages, OnlyReadyzFailsWithoutALeader) {
  const Report report;
  StatusPages pages([&report] { return std::optional(report); });
  EXPECT_EQ(page_or_refusal(pages, StatusPage::livez), "ok\n");
  EXPECT_EQ(page_or_refusal(pages, StatusPage::readyz),
            "503 " + not_ready_because(report).value_or("it is ready"));
  EXPECT_EQ(page_or_refusal(pages, StatusPage::status), status_json(report) + "\n");
  EXPECT_EQ(page_or_refusal(pages, StatusPage::metrics), metrics_text(report));
}

// Otherwise each request would wait until the event loop has not answered all before it.
TEST(StatusPages, AskAnEventLoopThatDoesNotAnswerOnceForAllWhoWait) {
  int asked = 0;
  StatusPages pages([&asked]() -> std::optional<Report> {
    ++asked;
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    return std::nullopt;
  });
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ(page_or_refusal(pages, StatusPage::livez), "503 the event loop does not respond");
  }
  EXPECT_LT(asked, 10);
}

}  // namespace
}  // namespace paxledger::node

#include "tools/console/event_log.hpp"

#include <gmock/gmock.h>

#include <string>
#include <vector>

namespace paxledger::console {
namespace {

using std::chrono::milliseconds;

// The numbers `n` of all events that the reader can read now, repeated ones negative.
std::vector<int> read_all(EventLog::Reader& reader) {
  std::vector<int> numbers;
  const std::string text = reader.next(milliseconds(0)).value_or("");
  for (std::size_t at = 0; at < text.size(); at = text.find("\n\n", at) + 2) {
    const std::size_t begin = at + std::string("data: ").size();
    const Json event = Json::parse(text.substr(begin, text.find("\n\n", at) - begin));
    const int number = event.at("n").get<int>();
    numbers.push_back(event.contains("replay") ? -number : number);
  }
  return numbers;
}

TEST(EventLog, NewReadersGetWhatIsKeptAndThenEveryEvent) {
  EventLog log;
  log.add("a", {{"n", 1}}, Keep::no);
  log.add("a", {{"n", 2}}, Keep::latest, "state");
  log.add("a", {{"n", 3}}, Keep::history);
  log.add("a", {{"n", 4}}, Keep::latest, "state");
  log.add("a", {{"n", 5}}, Keep::history);
  const auto reader = log.read({{"n", 100}});
  EXPECT_THAT(read_all(*reader), testing::ElementsAre(100, -3, -4, -5));
  log.add("a", {{"n", 6}}, Keep::no);
  log.add("a", {{"n", 7}}, Keep::latest, "state");
  EXPECT_THAT(read_all(*reader), testing::ElementsAre(6, 7));
  EXPECT_EQ(reader->next(milliseconds(0)), "");
}

TEST(EventLog, EndsAReaderThatDoesNotRead) {
  EventLog log;
  const auto slow = log.read({{"n", 0}});
  const auto quick = log.read({{"n", 0}});
  const std::string text(EventLog::kUnreadMax / 4, 'x');
  for (int n = 1; n <= 4; ++n) {
    log.add("a", {{"n", n}, {"text", text}}, Keep::no);
    EXPECT_FALSE(read_all(*quick).empty());
  }
  EXPECT_EQ(slow->next(milliseconds(0)), std::nullopt);
  EXPECT_EQ(quick->next(milliseconds(0)), "");
}

TEST(EventLog, CloseEndsReaders) {
  EventLog log;
  const auto reader = log.read({{"n", 0}});
  log.close();
  EXPECT_EQ(reader->next(std::chrono::hours(1)), std::nullopt);
  EXPECT_EQ(log.read({{"n", 0}})->next(std::chrono::hours(1)), std::nullopt);
}

}  // namespace
}  // namespace paxledger::console

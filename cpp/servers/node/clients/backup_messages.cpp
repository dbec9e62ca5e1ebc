#include "servers/node/clients/backup_messages.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json/text.hpp"
#include "base/try.hpp"
#include "core/kv/runs/message_loader.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::node {
namespace {

// Finds the messages of places. It is fast if they come in the order of the ledger.
class PlaceReader {
 public:
  explicit PlaceReader(const ReadBlocks& read) : read_(read) {}

  // The values are valid until the next call.
  Result<kv::PlacedMessages> read(const kv::Place& place) {
    if (place.at.height != block_.header.height) RETURN_IF_ERROR(open(place.at.height));
    if (std::exchange(command_, place.at.command) != place.at.command)
      messages_ = kv::messages_in(command_ < commands_.size() ? commands_[command_] : "");
    if (std::uint64_t{place.at.index} + place.count > messages_.size())
      return problem_of(place.at.height, "has no such messages");
    kv::PlacedMessages found{place.at};
    found.values.reserve(place.count);
    for (const kv::StoredMessage& each : std::span(messages_).subspan(place.at.index, place.count))
      found.values.push_back(each.value);
    return found;
  }

  [[nodiscard]] bool has_read_enough() const { return read_bytes_ >= kReadBytesMax; }

 private:
  static constexpr std::size_t kAheadBytes = std::size_t{128} << 10;
  static constexpr std::size_t kReadBytesMax = std::size_t{16} << 20;

  static Error problem_of(Height height, std::string_view what) {
    return {ErrorCode::damaged, ("block " + std::to_string(height.value()) + " ").append(what)};
  }

  Result<void> open(Height height) {
    if (height < first_ || height >= first_.plus(ahead_.size())) {
      read_bytes_ += kAheadBytes;  // A failed read takes time, too.
      ASSIGN_OR_RETURN(blocks, read_(height, kAheadBytes));
      if (blocks.empty()) return problem_of(height, "has not reached this node");
      ahead_ = std::move(blocks);
      first_ = height;
    }
    const SharedBytes& bytes = ahead_[height.value() - first_.value()];
    read_bytes_ += bytes.size();
    ASSIGN_OR_RETURN(block, ledger::decode_block(bytes));
    if (block.header.height != height) return problem_of(height, "has another height");
    ASSIGN_OR_RETURN(commands, ledger::split_ops(block.ops.view(), block.header.op_count));
    block_ = std::move(block);
    commands_ = std::move(commands);
    command_ = SIZE_MAX;
    return {};
  }

  const ReadBlocks& read_;
  std::size_t read_bytes_ = 0;
  Height first_;  // of `ahead_`
  std::vector<SharedBytes> ahead_;
  ledger::Block block_;  // the open one
  std::vector<std::string_view> commands_;
  std::size_t command_ = SIZE_MAX;  // whose messages these are
  std::vector<kv::StoredMessage> messages_;
};

}  // namespace

Result<kv::PlacesQuery> parse_places_query(std::string_view json) {
  const Error invalid{ErrorCode::bad_request,
                      R"(messages: expected an object such as {"places": [7, 0, 0, 12], )"
                      R"("content": true}, with up to 1,024 places)"};
  constexpr std::size_t kNumbersOfPlace = 4;
  // Copying a deeply nested value would overflow the stack.
  const auto nests = [](char each) { return each == '[' || each == '{'; };
  if (std::ranges::count_if(json, nests) != 2) return invalid;
  auto request = json::parse<nlohmann::json>(json);
  if (!request.is_object()) return invalid;
  const nlohmann::json& numbers = request["places"];
  if (!numbers.is_array() || numbers.size() % kNumbersOfPlace != 0 ||
      numbers.size() > kNumbersOfPlace * kv::PlacesQuery::kPlacesMax ||
      !std::ranges::all_of(numbers, &nlohmann::json::is_number_unsigned)) {
    return invalid;
  }
  kv::PlacesQuery query{.wants_content = request["content"] == true};
  for (std::size_t at = 0; at < numbers.size(); at += kNumbersOfPlace) {
    const auto number = [&](std::size_t field) { return numbers[at + field].get<std::uint64_t>(); };
    const auto narrow = [&](std::size_t field) {
      return static_cast<std::uint32_t>(number(field));
    };
    if (number(0) == 0 || number(3) == 0 ||
        std::max({number(1), number(2), number(3)}) > UINT32_MAX)
      return invalid;
    query.places.push_back({{Height(number(0)), narrow(1), narrow(2)}, narrow(3)});
  }
  return query;
}

kv::PlacesAnswer answer_places(const kv::PlacesQuery& query, const ReadBlocks& read) {
  // A place has at most the bytes of one command, so the answer always fits into a reply.
  constexpr std::size_t kContentBytesGoal = std::size_t{1} << 20;
  PlaceReader reader(read);
  kv::PlacesAnswer answer;
  for (const kv::Place& place : query.places) {
    if (answer.content.size() >= kContentBytesGoal || reader.has_read_enough()) break;
    const auto found = reader.read(place);
    if (answer.count == 0 && !found) answer.problem = found.error().message;
    if (found.ok() != answer.problem.empty()) break;
    if (found) kv::append_placed(answer.content, *found);
    ++answer.count;
  }
  answer.digest = kv::digest_of_placed(answer.content);
  if (!query.wants_content) answer.content = {};
  return answer;
}

}  // namespace paxledger::node

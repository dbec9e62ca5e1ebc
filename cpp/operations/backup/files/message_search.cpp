#include "operations/backup/files/message_search.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/runs/message_loader.hpp"
#include "core/kv/topics/keys.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {
namespace {

bool share_command(const kv::Location& a, const kv::Location& b) {
  return a.height == b.height && a.command == b.command;
}

}  // namespace

std::uint64_t MessageCensus::missing_count() const {
  std::uint64_t count = 0;
  for (const auto& [topic, each] : missing) count += each.count;
  return count;
}

std::string MessageCensus::missing_text() const {
  constexpr std::size_t kNamedMax = 5;
  std::string text;
  std::size_t named = 0;
  for (const auto& [topic, each] : missing) {
    if (named == kNamedMax) return concat(text, ", and others; ", missing_count(), " in all");
    const auto& [first, last] = each.numbers;
    text += concat(named++ == 0 ? "" : ", ", each.count, each.count == 1 ? " message" : " messages",
                   " of the topic \"", printable(topic), "\" ");
    text += first == last ? concat("(number ", first.value(), ")")
                          : concat("(numbers ", first.value(), " to ", last.value(), ")");
  }
  return text;
}

Result<void> MessageSearch::add(const SignedMessages& messages) {
  for (const auto& [at, values] : messages.places) {
    skip_to(at);
    while (!runs_.empty() && share_command(runs_.front().run.at, at)) {
      const kv::Run& run = runs_.front().run;
      const std::size_t offset = run.at.index - at.index;
      if (offset >= values.size()) break;
      const std::size_t count = std::min<std::size_t>(run.count, values.size() - offset);
      RETURN_IF_ERROR(note_found(runs_.pop(static_cast<std::uint32_t>(count)),
                                 std::span(values).subspan(offset, count)));
    }
  }
  return {};
}

Result<void> MessageSearch::add(const ledger::Block& block) {
  const Height height = block.header.height;
  skip_to({height});
  if (next_block() != height) return {};
  kv::MessageLoader loader(
      [&block](Height /*height*/) -> Result<SharedBytes> { return block.ops; });
  std::vector<std::string_view> values;
  while (next_block() == height) {
    const KeptRun kept = runs_.pop(runs_.front().run.count);
    const auto stored = loader.load(kept.list, kept.run);
    if (!stored) {
      note_absent(kept);
      continue;
    }
    values.resize(stored->size());
    std::ranges::transform(*stored, values.begin(), &kv::StoredMessage::value);
    RETURN_IF_ERROR(note_found(kept, values));
  }
  return {};
}

std::optional<Height> MessageSearch::next_block() const {
  if (runs_.empty()) return std::nullopt;
  return runs_.front().run.at.height;
}

void MessageSearch::skip_block() {
  if (const auto height = next_block()) skip_to({height->next()});
}

MessageCensus MessageSearch::finish() {
  while (!runs_.empty()) note_absent(runs_.pop(runs_.front().run.count));
  census_.found = passed_ - std::min(passed_, absent_);
  return std::move(census_);
}

void MessageSearch::skip_to(const kv::Location& place) {
  while (!runs_.empty() && is_before(runs_.front().run.at, place)) {
    const kv::Run& run = runs_.front().run;
    const bool may_reach_it = share_command(run.at, place);
    note_absent(
        runs_.pop(may_reach_it ? std::min(run.count, place.index - run.at.index) : run.count));
  }
}

Result<void> MessageSearch::note_found(const KeptRun& kept,
                                       std::span<const std::string_view> values) {
  if (kept.whole == Revision(0)) passed_ += kept.run.count;
  return visit_ ? visit_(kept, values) : Result<void>();
}

void MessageSearch::note_absent(const KeptRun& kept) {
  const bool is_part = kept.whole != Revision(0);
  if (!is_part) passed_ += kept.run.count;
  std::string large = kept.large_key();
  if (!large.empty() && !census_.absent_large.insert(std::move(large)).second) return;

  const kv::NumberRange numbers =
      is_part ? kv::NumberRange{kept.whole, kept.whole} : kept.run.numbers();
  absent_ += numbers.size();
  const std::string topic(kv::topic_of(kept.list));
  Revision& through = census_.absent_through[kv::TopicKeys(topic).prefix];
  through = std::max(through, numbers.last);
  if (kept.is_finished) return;
  MessageCensus::Missing& missing =
      census_.missing.try_emplace(topic, MessageCensus::Missing{0, numbers}).first->second;
  missing.count += numbers.size();
  missing.numbers = {std::min(missing.numbers.first, numbers.first),
                     std::max(missing.numbers.last, numbers.last)};
}

}  // namespace paxledger::backup

#include "servers/zeromq/logic/page.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "core/recipes/frames.hpp"
#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zeromq {

Page::Page(Revision its_after, const client::FeedBatch& batch,
           std::optional<client::FeedGap> its_gap)
    : after(its_after), through(batch.through), gap(its_gap) {
  constexpr std::size_t kHeaderBytesMax = 9;
  std::size_t expected_bytes = 0;
  for (const client::FeedMessage& message : batch.messages) {
    expected_bytes += kHeaderBytesMax + message.value.size();
  }
  // Several frames can take a little more in ZMTP than in their value.
  bytes_.reserve(expected_bytes + expected_bytes / 32);
  messages_.reserve(batch.messages.size());

  const auto size = [this] { return static_cast<std::uint32_t>(bytes_.size()); };
  std::vector<std::string_view> frames;
  for (const client::FeedMessage& each : batch.messages) {
    recipes::decode_frames(each.value, frames);
    Message message{.number = each.number, .begin = size()};
    zmtp::append_frame(bytes_, frames.front(), frames.size() > 1);
    message.first_frame_bytes = static_cast<std::uint32_t>(frames.front().size());
    message.first_frame = size() - message.first_frame_bytes;
    if (frames.size() > 1) zmtp::append_message(bytes_, zmtp::Frames(frames).subspan(1));
    message.end = size();
    messages_.push_back(message);
  }
  invariant(bytes_.size() <= UINT32_MAX, "a batch has a few megabytes, and one large message");
}

Page::Messages Page::messages_after(Revision place) const {
  return {std::ranges::upper_bound(messages_, place, {}, &Message::number), messages_.end()};
}

Page::Messages Page::first_run(Messages messages, const PrefixSet& prefixes,
                               std::uint64_t count_max, std::size_t bytes_max) const {
  const auto matches = [&, all = prefixes.matches_all()](const Message& message) {
    return all || prefixes.matches(std::string_view(bytes_).substr(message.first_frame,
                                                                   message.first_frame_bytes));
  };
  const Messages rest(std::ranges::find_if(messages, matches), messages.end());
  if (rest.empty()) return rest;
  std::size_t count = 1;
  while (count < std::min<std::uint64_t>(rest.size(), count_max) &&
         rest[count].end - rest.front().begin <= bytes_max && matches(rest[count])) {
    ++count;
  }
  return rest.first(count);
}

std::string_view Page::bytes_of(Messages run) const {
  return std::string_view(bytes_).substr(run.front().begin, run.back().end - run.front().begin);
}

Revision Page::last_number() const {
  return messages_.empty() ? Revision() : messages_.back().number;
}

std::size_t Page::memory_bytes() const {
  constexpr std::size_t kBookkeepingBytes = 512;
  return kBookkeepingBytes + bytes_.size() + messages_.size() * sizeof(Message);
}

}  // namespace paxledger::zeromq

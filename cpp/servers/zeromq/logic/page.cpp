#include "servers/zeromq/logic/page.hpp"

#include <algorithm>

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
  std::string bytes;
  bytes.reserve(expected_bytes);
  messages_.reserve(batch.messages.size());

  std::vector<std::string_view> frames;
  for (const client::FeedMessage& message : batch.messages) {
    recipes::decode_frames(message.value, frames);
    const std::size_t begin = bytes.size();
    zmtp::append_frame(bytes, frames.front(), frames.size() > 1);
    const std::size_t first_frame = bytes.size() - frames.front().size();
    if (frames.size() > 1) zmtp::append_message(bytes, zmtp::Frames(frames).subspan(1));
    messages_.push_back({message.number, begin, bytes.size(), first_frame, frames.front().size()});
  }
  bytes_ = SharedBytes(std::move(bytes));
}

Page::Selection Page::select(Revision place, const PrefixSet& prefixes) const {
  const std::span<const Message> rest(
      std::ranges::upper_bound(messages_, place, {}, &Message::number), messages_.end());
  Selection selection;
  if (rest.empty()) return selection;
  selection.numbers.reserve(rest.size());
  if (prefixes.matches_all()) {
    for (const Message& message : rest) selection.numbers.push_back(message.number);
    selection.bytes = bytes_.slice(rest.front().begin);
    return selection;
  }

  const std::string_view all = bytes_.view();
  std::vector<const Message*> matching;
  std::size_t size = 0;
  for (const Message& message : rest) {
    if (!prefixes.matches(all.substr(message.first_frame, message.first_frame_bytes))) continue;
    selection.numbers.push_back(message.number);
    matching.push_back(&message);
    size += message.end - message.begin;
  }
  if (matching.empty()) return selection;
  // Subscribers share the bytes of neighbours, and so those of a large message.
  if (matching.back()->end - matching.front()->begin == size) {
    selection.bytes = bytes_.slice(matching.front()->begin, size);
    return selection;
  }
  std::string bytes;
  bytes.reserve(size);
  for (const Message* const each : matching)
    bytes += all.substr(each->begin, each->end - each->begin);
  selection.bytes = SharedBytes(std::move(bytes));
  return selection;
}

Revision Page::last_number() const {
  return messages_.empty() ? Revision() : messages_.back().number;
}

std::size_t Page::memory_bytes() const {
  constexpr std::size_t kBookkeepingBytes = 512;
  return kBookkeepingBytes + bytes_.size() + messages_.size() * sizeof(Message);
}

}  // namespace paxledger::zeromq

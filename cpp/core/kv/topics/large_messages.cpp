#include "core/kv/topics/large_messages.hpp"

#include <algorithm>
#include <set>

#include "core/kv/runs/run_list_writer.hpp"

namespace paxledger::kv {

std::string Manifest::encode() const {
  std::string bytes;
  append_varint(bytes, size);
  for (const Revision part : parts) append_varint(bytes, part.value());
  return bytes;
}

std::optional<Manifest> Manifest::parse(std::string_view value) {
  ByteReader in(value);
  Manifest manifest{in.varint()};
  while (!in.empty() && manifest.parts.size() < kPartsMax) manifest.parts.emplace_back(in.varint());
  const std::set<Revision> different(manifest.parts.begin(), manifest.parts.end());
  const bool is_valid = in.empty() && !in.failed() && manifest.size <= kMessageBytesMax &&
                        !different.empty() && different.size() == manifest.parts.size();
  return is_valid ? std::optional(manifest) : std::nullopt;
}

std::vector<Revision> parts_in(const Entry& large) {
  std::vector<Revision> parts;
  for (std::size_t at = 0; at < large.value.size() && parts.size() < kPartsMax;
       at = large.value.find(',', at + 1)) {
    parts.emplace_back(decimal_in(large.value.substr(at + 1)));
  }
  return parts;
}

bool has_uploaded(const Tree& tree, const TopicKeys& topic, const Manifest& manifest) {
  const RunList parts(tree, topic.parts_prefix());
  return std::ranges::all_of(manifest.parts, [&](Revision part) {
    return tree.find(with_number(topic.upload_prefix(), part)) && parts.keeps(part);
  });
}

void adopt_parts(WriteTransaction& writes, const TopicKeys& topic, Revision message,
                 std::string_view manifest) {
  const Manifest parsed = Manifest::parse(manifest).value_or(Manifest());
  std::string list;
  for (const Revision part : parsed.parts) {
    writes.remove({with_number(topic.upload_prefix(), part)});
    list += (list.empty() ? "[" : ",") + std::to_string(part.value());
  }
  writes.put(with_number(topic.large_prefix(), message), list + "]");
}

void drop_parts(WriteTransaction& writes, const TopicKeys& topic, Revision message) {
  const std::string key = with_number(topic.large_prefix(), message);
  const auto large = writes.find(key);
  if (!large) return;
  const std::vector<Revision> numbers = parts_in(*large);
  RunListWriter parts(writes, topic.parts_prefix());
  for (const Revision part : numbers) parts.drop({part, part});
  writes.block_work().keys += numbers.size();
  writes.remove({key});
}

void drop_abandoned_part(WriteTransaction& writes, std::string_view key) {
  if (topic_of(key).empty()) return;
  const TopicKeys topic(topic_of(key));
  const Revision part = number_in(key);
  if (key == with_number(topic.upload_prefix(), part))
    RunListWriter(writes, topic.parts_prefix()).drop({part, part});
}

}  // namespace paxledger::kv

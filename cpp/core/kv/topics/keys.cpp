#include "core/kv/topics/keys.hpp"

#include <charconv>
#include <cstring>

#include "core/kv/commands/refusal.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && name.find('#') == std::string::npos;
}

KeyRange numbered_keys(const std::string& prefix, Revision from) {
  // Numbers are padded to 20 digits, and no revision needs all. So each begins with a 0.
  return {from == Revision(0) ? prefix + "0" : with_number(prefix, from), prefix + "1"};
}

Revision number_in(std::string_view key) {
  if (key.size() < kNumberDigits) return {};
  const char* const end = key.data() + key.size();
  std::uint64_t number = 0;
  return Revision(std::from_chars(end - kNumberDigits, end, number).ptr == end ? number : 0);
}

std::uint64_t decimal_in(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + std::min(text.size(), kNumberDigits), number);
  return number;
}

std::string_view topic_of(std::string_view key) {
  const std::size_t end = key.find('#');
  if (end > kNameBytesMax || key.size() - end < kTopicInfix.size()) return {};
  // Each published message passes here several times, and starts_with() is not inlined.
  if (std::memcmp(&key[end], kTopicInfix.data(), kTopicInfix.size()) != 0) return {};
  return is_system_key(key) ? std::string_view() : std::string_view(key.data(), end);
}

std::string_view group_of(std::string_view key) {
  constexpr std::string_view kInfix = "#topic/group/";
  const std::size_t at = topic_of(key).size();
  if (at == 0 || !key.substr(at).starts_with(kInfix)) return {};
  const std::string_view rest = key.substr(at + kInfix.size());
  const std::size_t end = rest.find('#');
  return end > kNameBytesMax ? "" : rest.substr(0, end);
}

bool is_run_list(std::string_view prefix) {
  const std::string_view name = topic_of(prefix);
  if (name.empty()) return false;
  prefix.remove_prefix(name.size() + kTopicInfix.size());
  return prefix.empty() || prefix == kPartsName;
}

bool is_reserved_for_messages(std::string_view key) {
  const std::string_view name = topic_of(key);
  if (name.empty()) return false;
  return key.substr(name.size() + kTopicInfix.size()).starts_with("message/") ||
         !list_of_published(key).empty();
}

std::string GroupKeys::retry_key(std::uint64_t due, Revision message) const {
  const std::string start = with_number(topic.retry_prefix(), Revision(due)) + "/";
  return with_number(start + std::string(group_of(prefix)) + "#", message);
}

std::string GroupKeys::cursor_value(Revision message) {
  return with_number("\"", message) + "\"";
}

Revision GroupKeys::parse_cursor(std::string_view value) {
  return number_in(value.substr(0, value.size() - 1));
}

std::string Retention::encode() const {
  return "{\"keep\":" + std::to_string(keep) + ",\"keep_for_ms\":" + std::to_string(keep_for_ms) +
         "}";
}

Result<Retention> Retention::parse(std::string_view value) {
  const std::string_view head = value.substr(0, 100);
  const Retention read{decimal_in(head.substr(head.find(':') + 1)),
                       decimal_in(head.substr(head.rfind(':') + 1))};
  if (read.encode() == value && (read.keep_for_ms == 0 || check_ttl(read.keep_for_ms))) return read;
  return Refusal{Reason::invalid_retention}.error();
}

Result<Retention> Retention::of(const Tree& tree, const TopicKeys& topic) {
  const auto entry = tree.find(topic.retention_key());
  auto retention = entry ? parse(entry->value) : Retention();
  if (!retention) return retention;
  retention->until_acked = tree.find(topic.until_acked_key()).has_value();
  retention->is_default = !entry && !retention->until_acked;
  return retention;
}

std::string attempts_value(std::uint64_t attempts, std::string_view detail) {
  return ('[' + std::to_string(attempts) + ',').append(detail) + ']';
}

// Clients of cluster version 2 write `true`, once for each attempt.
std::uint64_t attempts_in(const Entry& entry) {
  return entry.value.starts_with('[') ? decimal_in(entry.value.substr(1)) : entry.version;
}

std::string_view detail_in(const Entry& entry) {
  const std::size_t comma = entry.value.substr(0, kNumberDigits + 2).find(',');
  if (comma == std::string::npos) return kGivenAlone;
  return entry.value.substr(comma + 1, entry.value.size() - comma - 2);
}

NumberedWalk::NumberedWalk(const Tree& tree, std::string prefix, Revision from)
    : prefix_(std::move(prefix)), cursor_(tree.seek(with_number(prefix_, from))) {
  advance();
}

void NumberedWalk::advance() {
  // Users can put other keys here. The walk ends after this many in a row, which bounds its time.
  constexpr int kForeignKeysMax = 16;
  number = {};
  for (int passed = 0; number == Revision(0) && passed <= kForeignKeysMax; ++passed) {
    const auto next = cursor_.next();
    if (!next || !next->key.starts_with(prefix_)) return;
    entry = *next;
    const std::string_view digits = entry.key.substr(prefix_.size());
    if (digits.size() == kNumberDigits && digits.front() == '0') number = number_in(digits);
  }
}

}  // namespace paxledger::kv

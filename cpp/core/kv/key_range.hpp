// Ranges of keys.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::kv {

// The keys in [from, to). An empty `to` is above all keys.
struct KeyRange {
  std::string from;
  std::string to;

  static KeyRange of_key(std::string_view key);
  static KeyRange of_prefix(std::string_view prefix);

  [[nodiscard]] bool ends_after(std::string_view key) const { return to.empty() || key < to; }
  [[nodiscard]] bool contains(std::string_view key) const { return key >= from && ends_after(key); }
  [[nodiscard]] bool is_empty() const { return !ends_after(from); }
  [[nodiscard]] bool is_one_key() const {
    return to.size() == from.size() + 1 && to.back() == '\0' && to.starts_with(from);
  }
  // Whether every key of the range begins with `prefix`.
  [[nodiscard]] bool is_within(std::string_view prefix) const;
  // The keys that are in both.
  [[nodiscard]] KeyRange intersection(const KeyRange& other) const;
  // What a client means by this range, in up to two rising parts. It has system keys
  // (core/kv/user.hpp) only if it begins with one.
  [[nodiscard]] std::vector<KeyRange> visible_parts() const;
  bool operator==(const KeyRange&) const = default;
};

// One key or a range, as a command names them. Does not own its bytes.
struct Keys {
  std::string_view from;
  std::optional<std::string_view> to;  // nothing: only `from`

  static Keys of(const KeyRange& range) { return {range.from, range.to}; }
  [[nodiscard]] KeyRange range() const {
    return to ? KeyRange{std::string(from), std::string(*to)} : KeyRange::of_key(from);
  }
};

}  // namespace paxledger::kv

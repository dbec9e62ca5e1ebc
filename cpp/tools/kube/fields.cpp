#include "tools/kube/fields.hpp"

#include <algorithm>
#include <charconv>
#include <tuple>

#include "base/byte_reader.hpp"
#include "base/text.hpp"
#include "cmdline/terminal/json.hpp"

namespace paxledger::kube {
namespace {

// The wire types of protobuf are the lowest three bits of a tag.
constexpr std::uint64_t kVarint = 0;
constexpr std::uint64_t kFixed64 = 1;
constexpr std::uint64_t kSized = 2;
constexpr std::uint64_t kFixed32 = 5;

const value_diff::MessageSchema& entry_schema() {
  static const value_diff::MessageSchema schema{{1, {"key"}}, {2, {"value"}}};
  return schema;
}

// Returns the place of the quote that ends the string at `first`, or a place beyond the text.
std::size_t closing_quote(std::string_view text, std::size_t first) {
  std::size_t at = first + 1;
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2 : 1;
  return at;
}

// Splits a JSON object or array at its own commas. Returns nothing if brackets or quotes are open.
std::optional<std::vector<std::string_view>> split_json(std::string_view text, char open,
                                                        char close) {
  text = trimmed(text);
  if (!text.starts_with(open) || !text.ends_with(close)) return {};
  text = trimmed(text.substr(1, text.size() - 2));
  std::vector<std::string_view> pieces;
  std::ptrdiff_t depth = 0;
  std::size_t first = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char each = text[at];
    if (each == '"') at = closing_quote(text, at);
    if (each == '{' || each == '[') ++depth;
    if (each == '}' || each == ']') --depth;
    if (at >= text.size() || depth < 0) return {};
    if (each != ',' || depth > 0) continue;
    pieces.push_back(trimmed(text.substr(first, at - first)));
    first = at + 1;
  }
  if (depth > 0) return {};
  if (!text.empty()) pieces.push_back(trimmed(text.substr(first)));
  return pieces;
}

}  // namespace

std::optional<Fields> Fields::of_json(std::string_view text) {
  const auto members = split_json(text, '{', '}');
  if (!members) return {};
  Fields result;
  for (const std::string_view member : *members) {
    if (!member.starts_with('"')) return {};
    const std::size_t end = closing_quote(member, 0);
    const std::string_view rest = trimmed(member.substr(end + 1));
    if (!rest.starts_with(':') || rest.size() == 1) return {};
    result.add(member.substr(1, end - 1), kSized, std::string(trimmed(rest.substr(1))));
  }
  return result;
}

std::optional<Fields> Fields::of_protobuf(std::string_view bytes,
                                          const value_diff::MessageSchema& schema) {
  Fields result;
  result.schema_ = &schema;
  for (ByteReader in(bytes); !in.empty();) {
    Field field{in.varint()};
    const std::uint64_t wire_type = field.tag & 7U;
    if (wire_type == kVarint) {
      append_varint(field.value, in.varint());
    } else if (wire_type == kSized) {
      field.value = in.varint_sized();
    } else if (wire_type == kFixed64 || wire_type == kFixed32) {
      field.value = in.bytes(wire_type == kFixed64 ? 8 : 4);
    } else {
      return {};
    }
    if (in.failed()) return {};
    const auto known = schema.find(field.tag >> 3U);
    if (known != schema.end()) field.name = known->second.name;
    result.fields_.push_back(std::move(field));
  }
  return result;
}

// --- reading ------------------------------------------------------------------------------------

std::string_view Fields::raw(std::string_view name) const {
  std::string_view value;
  for (const Field& field : fields_) {
    if (field.name == name) value = field.value;
  }
  return is_json() && value == "null" ? std::string_view() : value;
}

std::vector<std::string_view> Fields::items(std::string_view name) const {
  std::vector<std::string_view> values;
  if (is_json()) return split_json(raw(name), '[', ']').value_or(values);
  for (const Field& field : fields_) {
    if (field.name == name) values.emplace_back(field.value);
  }
  return values;
}

std::string Fields::text_from(std::string_view value) const {
  if (!is_json()) return std::string(value);
  if (!value.starts_with('"')) return {};
  const terminal::Json parsed = terminal::parse(value);
  return parsed.is_string() ? parsed.get<std::string>() : std::string();
}

Fields Fields::part_from(std::string_view name, std::string_view value) const {
  if (is_json()) return of_json(value).value_or(Fields());
  std::string_view type;
  for (const auto& entry : *schema_) {
    if (entry.second.name == name) type = entry.second.type;
  }
  Fields empty;
  empty.schema_ = &value_diff::schema_of(type);
  return of_protobuf(value, *empty.schema_).value_or(empty);
}

std::string Fields::text(std::string_view name) const {
  return text_from(raw(name));
}

std::string Fields::bytes(std::string_view name) const {
  if (!is_json()) return text(name);
  const auto decoded = terminal::need_bytes({{"value_base64", text(name)}}, "value");
  return decoded ? *decoded : std::string();
}

std::uint64_t Fields::number(std::string_view name) const {
  const std::string_view value = raw(name);
  if (!is_json()) return ByteReader(value).varint();
  std::uint64_t result = value == "true" ? 1 : 0;
  std::from_chars(value.data(), value.data() + value.size(), result);
  return result;
}

std::vector<std::string> Fields::texts(std::string_view name) const {
  std::vector<std::string> values;
  for (const std::string_view item : items(name)) values.push_back(text_from(item));
  return values;
}

std::vector<Fields> Fields::parts(std::string_view name) const {
  std::vector<Fields> values;
  for (const std::string_view item : items(name)) values.push_back(part_from(name, item));
  return values;
}

Fields::TextMap Fields::text_map(std::string_view name) const {
  TextMap map;
  if (is_json()) {
    const Fields members = part(name);
    for (const Field& field : members.fields_) {
      map[text_from('"' + field.name + '"')] = text_from(field.value);
    }
    return map;
  }
  for (const std::string_view item : items(name)) {
    const auto entry = of_protobuf(item, entry_schema());
    if (entry) map[entry->text("key")] = entry->text("value");
  }
  return map;
}

// --- editing ------------------------------------------------------------------------------------

void Fields::add(std::string_view name, std::uint64_t wire_type, std::string value) {
  std::uint64_t tag = 0;
  if (!is_json()) {
    for (const auto& entry : *schema_) {
      if (entry.second.name == name) tag = (entry.first << 3U) | wire_type;
    }
    if (tag == 0) return;
  }
  fields_.push_back({tag, std::string(name), std::move(value)});
}

void Fields::erase(std::string_view name) {
  std::erase_if(fields_, [name](const Field& field) { return field.name == name; });
}

void Fields::set_bytes(std::string_view name, std::string_view value) {
  erase(name);
  add(name, kSized, is_json() ? '"' + terminal::to_base64(value) + '"' : std::string(value));
}

void Fields::set_number(std::string_view name, std::uint64_t value) {
  std::string varint;
  append_varint(varint, value);
  erase(name);
  add(name, kVarint, is_json() ? std::to_string(value) : varint);
}

void Fields::set_part(std::string_view name, const Fields& value) {
  erase(name);
  add(name, kSized, value.encode());
}

void Fields::set_text_map(std::string_view name, const TextMap& map) {
  erase(name);
  if (map.empty()) return;
  if (is_json()) return add(name, kSized, terminal::dump(map));
  for (const auto& [key, value] : map) {
    Fields entry;
    entry.schema_ = &entry_schema();
    entry.add("key", kSized, key);
    entry.add("value", kSized, value);
    add(name, kSized, entry.encode());
  }
}

void Fields::copy(std::string_view name, const Fields& other) {
  erase(name);
  for (const Field& field : other.fields_) {
    if (field.name == name) fields_.push_back(field);
  }
}

std::string Fields::encode() const {
  // The index keeps the items of a list in their order.
  std::vector<std::tuple<std::uint64_t, std::string_view, std::size_t>> order;
  order.reserve(fields_.size());
  for (const Field& field : fields_) order.emplace_back(field.tag >> 3U, field.name, order.size());
  std::ranges::sort(order);
  std::string out;
  for (const auto& place : order) {
    const Field& field = fields_[std::get<2>(place)];
    if (is_json()) {
      out.append(out.empty() ? "\"" : ",\"").append(field.name).append("\":");
    } else {
      append_varint(out, field.tag);
      if ((field.tag & 7U) == kSized) append_varint(out, field.value.size());
    }
    out += field.value;
  }
  return is_json() ? '{' + out + '}' : out;
}

}  // namespace paxledger::kube

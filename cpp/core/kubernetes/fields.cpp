#include "core/kubernetes/fields.hpp"

#include <algorithm>
#include <charconv>
#include <tuple>

#include "base/byte_reader.hpp"
#include "base/json/base64.hpp"
#include "base/json/text.hpp"
#include "base/json/tree.hpp"
#include "base/text.hpp"

namespace paxledger::kubernetes {
namespace {

const MessageSchema& entry_schema() {
  static const MessageSchema schema{{1, {"key"}}, {2, {"value"}}};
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

std::string json_object_of(const Fields::TextMap& map) {
  std::string members;
  for (const auto& [key, value] : map) {
    if (!members.empty()) members += ',';
    members.append(json::quoted(key)).append(":").append(json::quoted(value));
  }
  return '{' + members + '}';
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
    result.add(member.substr(1, end - 1), protobuf::WireType::sized,
               std::string(trimmed(rest.substr(1))));
  }
  return result;
}

std::optional<Fields> Fields::of_protobuf(std::string_view bytes, const MessageSchema& schema) {
  Fields result;
  result.schema_ = &schema;
  for (ByteReader in(bytes); !in.empty();) {
    const protobuf::WireField field = protobuf::read_field(in);
    if (in.failed()) return {};
    const auto known = schema.find(field.number);
    const std::string_view name = known == schema.end() ? "" : known->second.name;
    result.fields_.push_back(
        {field.number, field.type, std::string(name), std::string(field.payload)});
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
  json::Tree parsed = json::parse_tree(value, 1, 0);
  return parsed.ok() ? std::move(parsed.root.string) : std::string();
}

Fields Fields::part_from(std::string_view name, std::string_view value) const {
  if (is_json()) return of_json(value).value_or(Fields());
  std::string_view type;
  for (const auto& entry : *schema_) {
    if (entry.second.name == name) type = entry.second.type;
  }
  Fields empty;
  empty.schema_ = &schema_of(type);
  return of_protobuf(value, *empty.schema_).value_or(empty);
}

std::string Fields::text(std::string_view name) const {
  return text_from(raw(name));
}

std::string Fields::bytes(std::string_view name) const {
  if (!is_json()) return text(name);
  return json::from_base64(text(name)).value_or(std::string());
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

void Fields::add(std::string_view name, protobuf::WireType type, std::string value) {
  std::uint64_t number = 0;
  if (!is_json()) {
    for (const auto& entry : *schema_) {
      if (entry.second.name == name) number = entry.first;
    }
    if (number == 0) return;
  }
  fields_.push_back({number, type, std::string(name), std::move(value)});
}

void Fields::erase(std::string_view name) {
  std::erase_if(fields_, [name](const Field& field) { return field.name == name; });
}

void Fields::set_text(std::string_view name, std::string_view value) {
  erase(name);
  add(name, protobuf::WireType::sized, is_json() ? json::quoted(value) : std::string(value));
}

void Fields::set_bytes(std::string_view name, std::string_view value) {
  erase(name);
  add(name, protobuf::WireType::sized,
      is_json() ? '"' + json::to_base64(value) + '"' : std::string(value));
}

void Fields::set_number(std::string_view name, std::uint64_t value) {
  std::string varint;
  append_varint(varint, value);
  erase(name);
  add(name, protobuf::WireType::varint, is_json() ? std::to_string(value) : varint);
}

void Fields::set_part(std::string_view name, const Fields& value) {
  erase(name);
  add(name, protobuf::WireType::sized, value.encode());
}

void Fields::set_text_map(std::string_view name, const TextMap& map) {
  erase(name);
  if (map.empty()) return;
  if (is_json()) return add(name, protobuf::WireType::sized, json_object_of(map));
  for (const auto& [key, value] : map) {
    Fields entry;
    entry.schema_ = &entry_schema();
    entry.add("key", protobuf::WireType::sized, key);
    entry.add("value", protobuf::WireType::sized, value);
    add(name, protobuf::WireType::sized, entry.encode());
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
  for (const Field& field : fields_) order.emplace_back(field.number, field.name, order.size());
  std::ranges::sort(order);
  std::string out;
  for (const auto& place : order) {
    const Field& field = fields_[std::get<2>(place)];
    if (is_json()) {
      out.append(out.empty() ? "\"" : ",\"").append(field.name).append("\":").append(field.value);
    } else {
      protobuf::append_field(out, {field.number, field.type, field.value});
    }
  }
  return is_json() ? '{' + out + '}' : out;
}

}  // namespace paxledger::kubernetes

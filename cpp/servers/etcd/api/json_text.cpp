#include "servers/etcd/api/json_text.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "base/bytes.hpp"
#include "base/json/text.hpp"

namespace paxledger::etcd {
namespace {

// Notes how far the parser has read, which its events do not tell.
struct TracedIterator {
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  const char* at;
  const char** reached;

  reference operator*() const { return *at; }
  TracedIterator& operator++() {
    *reached = ++at;
    return *this;
  }
  bool operator==(const TracedIterator& other) const { return at == other.at; }
};

// Receives the events of nlohmann::json::sax_parse().
class TreeBuilder {
 public:
  using Kind = JsonValue::Kind;

  TreeBuilder(std::string_view text, std::size_t values_max, std::size_t depth_max)
      : reached(text.data()),
        token_end_(reached),
        values_left_(values_max),
        depth_max_(depth_max) {}

  bool null() { return add(Kind::null) != nullptr; }
  bool boolean(bool) { return add(Kind::boolean) != nullptr; }
  bool number_integer(std::int64_t) { return add(Kind::number) != nullptr; }
  bool number_unsigned(std::uint64_t) { return add(Kind::number) != nullptr; }
  bool number_float(double, const std::string&) { return add(Kind::number) != nullptr; }
  bool binary(const nlohmann::json::binary_t&) { return false; }
  bool string(std::string& text) {
    JsonValue* value = add(Kind::string);
    if (value != nullptr) value->string = std::move(text);
    return value != nullptr;
  }
  bool key(std::string& text) {
    name_ = std::move(text);
    token_end_ = reached;
    return true;
  }
  bool start_object(std::size_t) { return open(Kind::object); }
  bool start_array(std::size_t) { return open(Kind::array); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool parse_error(std::size_t position, const std::string& token, const std::exception&) {
    parsed.error = "syntax error at byte " + std::to_string(position);
    if (!token.empty()) parsed.error += ": " + printable(token);
    return false;
  }

  ParsedJson parsed;
  const char* reached;

 private:
  JsonValue* add(Kind kind) {
    if (values_left_-- == 0 || open_.size() > depth_max_) {
      parsed.is_too_complex = true;
      return nullptr;
    }
    JsonValue& value = open_.empty() ? parsed.root : open_.back()->children.emplace_back();
    value.kind = kind;
    value.name = std::exchange(name_, {});
    value.source = {std::exchange(token_end_, reached), reached};
    value.source.remove_prefix(value.source.find_first_not_of(" \t\r\n,:\xEF\xBB\xBF"));
    // The parser reads one character beyond a number.
    if (kind == Kind::number) {
      value.source = value.source.substr(0, value.source.find_last_of("0123456789") + 1);
    }
    return &value;
  }

  bool open(Kind kind) {
    JsonValue* value = add(kind);
    if (value != nullptr) open_.push_back(value);
    return value != nullptr;
  }

  bool close() {
    open_.pop_back();
    token_end_ = reached;
    return true;
  }

  const char* token_end_;
  std::size_t values_left_;
  std::size_t depth_max_;
  std::vector<JsonValue*> open_;  // only the last one grows, so that none moves
  std::string name_;
};

unsigned char* unsigned_bytes(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}

}  // namespace

ParsedJson parse_json(std::string_view text, std::size_t values_max, std::size_t depth_max) {
  TreeBuilder builder(text, values_max, depth_max);
  const TracedIterator begin{text.data(), &builder.reached};
  const TracedIterator end{text.data() + text.size(), &builder.reached};
  nlohmann::json::sax_parse(begin, end, &builder);
  return std::move(builder.parsed);
}

void append_json_string(std::string& out, std::string_view text) {
  out += json::to_text(nlohmann::json(text));
}

void append_base64_string(std::string& out, std::string_view bytes) {
  out += '"';
  const std::size_t start = out.size();
  out.resize(start + (bytes.size() + 2) / 3 * 4 + 1);
  EVP_EncodeBlock(unsigned_bytes(&out[start]), reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  out.back() = '"';  // in place of the terminating zero
}

std::optional<std::string> from_any_base64(std::string_view text) {
  std::string digits;
  digits.reserve(text.size() + 3);
  std::size_t padding = 0;
  for (const char c : text) {
    if (c == '\r' || c == '\n') continue;
    if (c == '=') {
      ++padding;
      continue;
    }
    char digit = c;
    if (c == '-') digit = '+';
    if (c == '_') digit = '/';
    const bool is_digit = (digit >= 'A' && digit <= 'Z') || (digit >= 'a' && digit <= 'z') ||
                          (digit >= '/' && digit <= '9') || digit == '+';
    if (!is_digit || padding > 0) return std::nullopt;
    digits += digit;
  }
  const std::size_t missing = (4 - digits.size() % 4) % 4;
  if (missing == 3 || (padding > 0 && padding != missing)) return std::nullopt;
  digits.append(missing, 'A');
  std::string bytes(digits.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(unsigned_bytes(bytes.data()), unsigned_bytes(digits.data()),
                      static_cast<int>(digits.size())) < 0) {
    return std::nullopt;
  }
  bytes.resize(bytes.size() - missing);
  return bytes;
}

}  // namespace paxledger::etcd

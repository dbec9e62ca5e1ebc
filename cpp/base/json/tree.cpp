#include "base/json/tree.hpp"

#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/bytes.hpp"

namespace paxledger::json {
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
  using Kind = Node::Kind;

  TreeBuilder(std::string_view text, std::size_t nodes_max, std::size_t depth_max)
      : reached(text.data()), token_end_(reached), nodes_max_(nodes_max), depth_max_(depth_max) {}

  bool null() { return add(Kind::null) != nullptr; }
  bool boolean(bool) { return add(Kind::boolean) != nullptr; }
  bool number_integer(std::int64_t) { return add(Kind::number) != nullptr; }
  bool number_unsigned(std::uint64_t) { return add(Kind::number) != nullptr; }
  bool number_float(double, const std::string&) { return add(Kind::number) != nullptr; }
  bool binary(const nlohmann::json::binary_t&) { return false; }
  bool string(std::string& text) {
    Node* value = add(Kind::string);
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

  Tree parsed;
  const char* reached;

 private:
  Node* add(Kind kind) {
    if (parsed.node_count == nodes_max_ || open_.size() > depth_max_) {
      parsed.is_too_complex = true;
      return nullptr;
    }
    ++parsed.node_count;
    Node& value = open_.empty() ? parsed.root : open_.back()->children.emplace_back();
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
    Node* value = add(kind);
    if (value != nullptr) open_.push_back(value);
    return value != nullptr;
  }

  bool close() {
    open_.pop_back();
    token_end_ = reached;
    return true;
  }

  const char* token_end_;
  std::size_t nodes_max_;
  std::size_t depth_max_;
  std::vector<Node*> open_;  // Only the last one grows, so none of them moves.
  std::string name_;
};

}  // namespace

Tree parse_tree(std::string_view text, std::size_t nodes_max, std::size_t depth_max) {
  TreeBuilder builder(text, nodes_max, depth_max);
  const TracedIterator begin{text.data(), &builder.reached};
  const TracedIterator end{text.data() + text.size(), &builder.reached};
  nlohmann::json::sax_parse(begin, end, &builder);
  return std::move(builder.parsed);
}

}  // namespace paxledger::json

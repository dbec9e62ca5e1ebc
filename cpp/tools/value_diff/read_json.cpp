#include <nlohmann/json.hpp>
#include <utility>

#include "tools/value_diff/document.hpp"

namespace paxledger::value_diff {
namespace {

// Takes the parser's events. Its own tree would round numbers, and drop repeated names.
class JsonEvents {
 public:
  explicit JsonEvents(std::size_t& nodes_left) : nodes_left_(&nodes_left) {}

  bool null() { return add(Node::Kind::literal, "null"); }
  bool boolean(bool value) { return add(Node::Kind::literal, value ? "true" : "false"); }
  bool number_integer(std::int64_t n) { return add(Node::Kind::literal, std::to_string(n)); }
  bool number_unsigned(std::uint64_t n) { return add(Node::Kind::literal, std::to_string(n)); }
  bool number_float(double, const std::string& digits) { return add(Node::Kind::literal, digits); }
  bool string(std::string& text) { return add(Node::Kind::string, text); }
  bool binary(nlohmann::json::binary_t&) { return false; }
  bool key(std::string& name) {
    name_ = name;
    return true;
  }
  bool start_object(std::size_t) { return open(Node::Kind::map); }
  bool start_array(std::size_t) { return open(Node::Kind::list); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool parse_error(std::size_t, const std::string&, const std::exception&) { return false; }

  Node take() { return std::move(top_.children.front()); }

 private:
  bool add(Node::Kind kind, std::string text) {
    if (*nodes_left_ == 0) return false;
    --*nodes_left_;
    open_.back()->children.push_back({kind, std::move(text), std::exchange(name_, {})});
    return true;
  }
  bool open(Node::Kind kind) {
    if (open_.size() > kDepthMax || !add(kind, {})) return false;
    open_.push_back(&open_.back()->children.back());
    return true;
  }
  bool close() {
    open_.pop_back();
    return true;
  }

  std::size_t* nodes_left_;
  Node top_;
  std::vector<Node*> open_{&top_};  // only the last one gets children, so none of them moves
  std::string name_;
};

}  // namespace

std::optional<Node> read_json(std::string_view text, std::size_t& nodes_left) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos || (text[first] != '{' && text[first] != '[')) return {};
  if (text.find('\0') != std::string_view::npos) return {};  // the parser takes it for the end
  JsonEvents events(nodes_left);
  if (!nlohmann::json::sax_parse(text, &events)) return {};
  return events.take();
}

}  // namespace paxledger::value_diff

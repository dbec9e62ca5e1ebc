// Turns all fields of an object in protobuf into a document, with the values that kubectl shows.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/protobuf.hpp"
#include "cmdline/terminal/format.hpp"
#include "core/kubernetes/schema.hpp"
#include "core/kubernetes/stored_value.hpp"
#include "undo/value_diff/document.hpp"
#include "undo/value_diff/text_lines.hpp"

namespace paxledger::value_diff {
namespace {

using kubernetes::FieldSchema;
using kubernetes::MessageSchema;
using kubernetes::schema_of;
using protobuf::field_of;
using protobuf::is_message;
using protobuf::WireField;

Node literal_node(std::string text) {
  return {Node::Kind::literal, std::move(text)};
}

Node string_node(std::string_view text) {
  return {Node::Kind::string, std::string(text)};
}

Node time_node(std::string_view message) {
  constexpr std::int64_t kYear10000 = 253'402'300'800;
  if (message.empty()) return literal_node("null");
  const std::int64_t seconds = field_of(message, 1).integer();
  const std::int64_t nanos = field_of(message, 2).integer();
  if (seconds < 0 || seconds >= kYear10000 || nanos < 0 || nanos >= 1'000'000'000) {
    return literal_node(fmt::format("{} s and {} ns after 1970", seconds, nanos));
  }
  std::string text =
      terminal::format_time(static_cast<std::uint64_t>(seconds * 1'000'000 + nanos / 1000));
  if (nanos == 0) text.erase(text.find('.'), 7);
  return literal_node(std::move(text));
}

bool fits(const FieldSchema& schema, const WireField& field) {
  if (schema.shape == FieldSchema::Shape::map) return field.is_sized() && is_message(field.bytes());
  if (schema.type == "int" || schema.type == "bool") return !field.is_sized();
  return field.is_sized() &&
         (schema.type == "string" || schema.type == "bytes" || is_message(field.bytes()));
}

class ObjectReader {
 public:
  // Precondition: is_message(bytes).
  void add_fields(Node& map, std::string_view bytes, const MessageSchema& schema,
                  std::size_t depth) {
    if (depth > kDepthMax) nodes_left_ = 0;
    for (ByteReader in(bytes); !in.empty() && nodes_left_ > 0;) {
      --nodes_left_;
      const WireField field = protobuf::read_field(in);
      const auto known = schema.find(field.number);
      if (known != schema.end() && fits(known->second, field)) {
        add_known(map, field, known->second, depth);
      } else {
        map.children.push_back(guess(field, depth));
        map.children.back().name = std::to_string(field.number);
      }
    }
  }

  [[nodiscard]] bool is_beyond_limits() const { return nodes_left_ == 0; }

 private:
  void add_known(Node& map, const WireField& field, const FieldSchema& schema, std::size_t depth) {
    using Shape = FieldSchema::Shape;
    if (schema.name.empty())
      return add_fields(map, field.bytes(), schema_of(schema.type), depth + 1);
    if (schema.shape == Shape::single_unless_zero && field.bytes().empty() &&
        field.integer() == 0) {
      return;
    }
    const bool is_map = schema.shape == Shape::map;
    Node node = typed(is_map ? field_of(field.bytes(), 2) : field, schema.type, depth);
    if (!is_map && schema.shape != Shape::list) {
      node.name = schema.name;
      return map.children.push_back(std::move(node));
    }
    if (map.children.empty() || map.children.back().name != schema.name) {
      map.children.push_back(
          {is_map ? Node::Kind::map : Node::Kind::list, {}, std::string(schema.name)});
    }
    if (is_map) node.name = field_of(field.bytes(), 1).bytes();
    map.children.back().children.push_back(std::move(node));
  }

  Node typed(const WireField& field, std::string_view type, std::size_t depth) {
    const auto part = [&field](std::uint64_t number) { return field_of(field.bytes(), number); };
    if (type == "int") return literal_node(std::to_string(field.integer()));
    if (type == "bool") return literal_node(field.integer() == 0 ? "false" : "true");
    if (type == "bytes")
      return {.kind = Node::Kind::string, .text = std::string(field.bytes()), .is_bytes = true};
    if (type == "string" || !is_message(field.bytes())) return string_node(field.bytes());
    if (type == "time") return time_node(field.bytes());
    if (type == "quantity") return string_node(part(1).bytes());
    if (type == "intorstring") {
      return part(1).integer() == 0 ? typed(part(2), "int", depth) : string_node(part(3).bytes());
    }
    if (type == "json") {
      auto json = read_json(part(1).bytes(), nodes_left_);
      return json ? std::move(*json) : string_node(part(1).bytes());
    }
    Node map;
    add_fields(map, field.bytes(), schema_of(type), depth + 1);
    // Protobuf has no map of lists, so Kubernetes wraps each list in this message.
    if (type.ends_with(".ExtraValue") && map.children.size() == 1) return map.children.front();
    return map;
  }

  // Without a schema, bytes can be text, a message or neither. Most messages have a control
  // character: the tag of field 1 is a newline.
  Node guess(const WireField& field, std::size_t depth) {
    if (!field.is_sized()) return typed(field, "int", depth);
    const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
    const bool is_plain = std::ranges::none_of(field.bytes(), is_control) && is_text(field.bytes());
    return typed(field, is_plain ? "string" : "", depth);
  }

  std::size_t nodes_left_ = kNodesMax;
};

}  // namespace

std::optional<Node> read_kubernetes(std::string_view value) {
  const auto envelope = kubernetes::read_envelope(value);
  if (!envelope) return {};
  Node root;
  root.children = {{Node::Kind::string, std::string(envelope->api_version), "apiVersion"},
                   {Node::Kind::string, std::string(envelope->kind), "kind"}};
  ObjectReader reader;
  reader.add_fields(root, envelope->object, schema_of(envelope->api_version, envelope->kind), 0);
  if (reader.is_beyond_limits()) return {};
  return root;
}

}  // namespace paxledger::value_diff

// Reads and edits one level of a stored object, whether it is JSON or protobuf.
//
// A message is split into its fields, whose bytes are not decoded until somebody asks for them. So
// an edit keeps all other fields exactly, also those that this program does not know. Fields have
// the names that kubectl shows (core/kubernetes/schema.hpp).
//
// A field that is absent, malformed or of another type reads as empty or 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/protobuf.hpp"
#include "core/kubernetes/schema.hpp"

namespace paxledger::kubernetes {

class Fields {
 public:
  using TextMap = std::map<std::string, std::string>;

  // Both return nothing if this level is malformed. The schema must outlive the result.
  static std::optional<Fields> of_json(std::string_view text);
  static std::optional<Fields> of_protobuf(std::string_view bytes, const MessageSchema& schema);

  [[nodiscard]] bool is_json() const { return schema_ == nullptr; }
  [[nodiscard]] bool has(std::string_view name) const { return !raw(name).empty(); }
  // Returns the encoded value. For a list in protobuf, that is the last item.
  [[nodiscard]] std::string_view raw(std::string_view name) const;
  [[nodiscard]] std::string text(std::string_view name) const;
  // Reads a field that is base64 in JSON.
  [[nodiscard]] std::string bytes(std::string_view name) const;
  // True is 1.
  [[nodiscard]] std::uint64_t number(std::string_view name) const;
  [[nodiscard]] Fields part(std::string_view name) const { return part_from(name, raw(name)); }
  [[nodiscard]] std::vector<std::string> texts(std::string_view name) const;
  [[nodiscard]] std::vector<Fields> parts(std::string_view name) const;
  [[nodiscard]] TextMap text_map(std::string_view name) const;

  // In protobuf, these ignore a name that the schema lacks.
  void set_text(std::string_view name, std::string_view value);
  void set_bytes(std::string_view name, std::string_view value);
  void set_number(std::string_view name, std::uint64_t value);
  void set_part(std::string_view name, const Fields& value);
  void set_text_map(std::string_view name, const TextMap& map);
  // Precondition: `other` has the same encoding and schema.
  void copy(std::string_view name, const Fields& other);
  void erase(std::string_view name);

  // Fields are sorted: by number in protobuf, and by name in JSON.
  [[nodiscard]] std::string encode() const;

 private:
  struct Field {
    std::uint64_t number = 0;  // JSON has no numbers.
    protobuf::WireType type = protobuf::WireType::sized;
    std::string name;  // In JSON it is still escaped. In protobuf it is empty if it is unknown.
    std::string value;
  };

  [[nodiscard]] std::vector<std::string_view> items(std::string_view name) const;
  [[nodiscard]] std::string text_from(std::string_view value) const;
  [[nodiscard]] Fields part_from(std::string_view name, std::string_view value) const;
  void add(std::string_view name, protobuf::WireType type, std::string value);

  const MessageSchema* schema_ = nullptr;
  std::vector<Field> fields_;
};

}  // namespace paxledger::kubernetes

#include <protozero/pbf_reader.hpp>

#include "base/utf8.hpp"
#include "etcd/api/codec.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

using WireType = protozero::pbf_wire_type;

// As protobuf demands, the last value of a field wins, messages that occur twice are merged, and a
// field of the wrong wire type counts as unknown.
class ProtobufDecoder {
 public:
  std::size_t elements = 0;
  bool is_too_complex = false;
  bool has_invalid_text = false;

  template <class Message>
  void read_message(protozero::pbf_reader in, Message& message) {
    if (++depth_ > kDepthMax) is_too_complex = true;
    while (!is_too_complex && in.next()) {
      const std::uint32_t number = in.tag();
      bool is_read = false;
      fields(message, [&](const Field& field, auto&& member) {
        if (field.number == number) is_read = read(in, field, member);
      });
      if (!is_read) in.skip();
    }
    --depth_;
  }

 private:
  template <class T>
  static T from_varint(std::uint64_t value) {
    if constexpr (std::is_enum_v<T>) {
      return static_cast<T>(static_cast<std::int32_t>(value));
    } else {
      return static_cast<T>(value);
    }
  }

  bool count_element() {
    if (++elements > kElementsMax) is_too_complex = true;
    return !is_too_complex;
  }

  // Returns false if the value is left unread.
  template <class T>
  bool read(protozero::pbf_reader& in, const Field& field, T& member) {
    if constexpr (IsNumber<T>) {
      if (in.wire_type() != WireType::varint) return false;
      member = from_varint<T>(in.get_uint64());
    } else if constexpr (IsRepeated<T>) {
      return read_elements(in, field, member);
    } else if (in.wire_type() != WireType::length_delimited) {
      return false;
    } else if constexpr (Is<T, std::string>) {
      const protozero::data_view bytes = in.get_view();
      member.assign(bytes.data(), bytes.size());
      if (field.form == Field::text && utf8_length(member) < member.size()) has_invalid_text = true;
    } else if constexpr (IsOptional<T>) {
      read_message(in.get_message(), member ? *member : member.emplace());
    } else if constexpr (IsChoice<T>) {
      using Alternative = typename T::Alternative;
      auto* held = std::get_if<Alternative>(&member.variant);
      read_message(in.get_message(), held ? *held : member.variant.template emplace<Alternative>());
    } else {
      read_message(in.get_message(), member);
    }
    return true;
  }

  template <class T>
  bool read_elements(protozero::pbf_reader& in, const Field& field, std::vector<T>& member) {
    const bool is_delimited = in.wire_type() == WireType::length_delimited;
    if constexpr (IsNumber<T>) {
      if (is_delimited) {
        for (const std::uint64_t value : in.get_packed_uint64()) {
          if (!count_element()) break;
          member.push_back(from_varint<T>(value));
        }
        return true;
      }
    }
    const bool fits = IsNumber<T> ? in.wire_type() == WireType::varint : is_delimited;
    return fits && count_element() && read(in, field, member.emplace_back());
  }

  std::size_t depth_ = 0;
};

Decoded unmarshalling_error(std::string_view reason) {
  return {{Code::internal, "grpc: error unmarshalling request: " + std::string(reason)}};
}

}  // namespace

Event EncodedEvent::decode() const {
  Event event;
  ProtobufDecoder().read_message({bytes().data(), bytes().size()}, event);
  return event;
}

Decoded decode_protobuf(std::string_view bytes, Request& request) {
  ProtobufDecoder decoder;
  try {
    const protozero::pbf_reader in(bytes.data(), bytes.size());
    std::visit([&](auto& message) { decoder.read_message(in, message); }, request);
  } catch (const protozero::exception&) {
    return unmarshalling_error("proto: cannot parse invalid wire-format data");
  }
  if (decoder.is_too_complex) return {too_complex(request)};
  if (decoder.has_invalid_text) return unmarshalling_error("string field contains invalid UTF-8");
  return {{}, decoder.elements};
}

}  // namespace paxledger::etcd

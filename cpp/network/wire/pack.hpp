// Writes msgpack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <msgpack.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "base/digest.hpp"
#include "base/time.hpp"

namespace paxledger::wire {

// Appends to a string.
class Packer {
 public:
  explicit Packer(std::string& out) : sink_{&out}, packer_(sink_) {}
  Packer(const Packer&) = delete;
  Packer& operator=(const Packer&) = delete;

  void array(std::size_t items) { packer_.pack_array(static_cast<std::uint32_t>(items)); }
  void number(std::uint64_t value) { packer_.pack_uint64(value); }
  template <class Id>
  void id(Id value) {
    packer_.pack_uint64(value.value());
  }
  void boolean(bool value) {
    if (value) {
      packer_.pack_true();
    } else {
      packer_.pack_false();
    }
  }
  void bytes(std::string_view data) {
    packer_.pack_bin(static_cast<std::uint32_t>(data.size()));
    packer_.pack_bin_body(data.data(), static_cast<std::uint32_t>(data.size()));
  }
  void text(std::string_view data) {
    packer_.pack_str(static_cast<std::uint32_t>(data.size()));
    packer_.pack_str_body(data.data(), static_cast<std::uint32_t>(data.size()));
  }
  void digest(const Digest& digest) { bytes(digest.view()); }

 private:
  struct Sink {
    std::string* out;
    void write(const char* data, std::size_t size) {
      if (size == 1) return out->push_back(*data);  // most are, and this is faster
      out->append(data, size);
    }
  };
  Sink sink_;
  msgpack::packer<Sink> packer_;
};

// Takes the place of a Packer, to tell how many bytes that would write at most.
struct SizeBound {
  std::size_t size = 0;

  void array(std::size_t /*items*/) { size += 5; }
  void number(std::uint64_t /*value*/) { size += 9; }
  void boolean(bool /*value*/) { size += 1; }
  void bytes(std::string_view data) { size += 5 + data.size(); }
  void text(std::string_view data) { bytes(data); }
};

// Writes one item by its type. A string is bytes, an optional an array of no or one item, and a
// function writes the item itself.
template <class Out, class T>
void pack(Out& out, const T& item) {
  if constexpr (std::is_same_v<T, bool>) {
    out.boolean(item);
  } else if constexpr (std::is_scalar_v<T>) {
    out.number(static_cast<std::uint64_t>(item));
  } else if constexpr (requires { typename T::rep; }) {
    out.number(item.value());
  } else if constexpr (std::is_same_v<T, Timestamp>) {
    out.number(item.microseconds());
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.bytes(item);
  } else if constexpr (requires { item.view(); }) {
    out.bytes(item.view());
  } else if constexpr (requires { item.has_value(); }) {
    out.array(item ? 1 : 0);
    if (item) pack(out, *item);
  } else {
    item(out);
  }
}

template <class Out, class... Items>
void pack_array(Out& out, const Items&... items) {
  out.array(sizeof...(items));
  (pack(out, items), ...);
}

// For an array whose length is known only after its items: begin_counted_array() writes a header of
// fixed size (array 16) and returns its offset, end_counted_array() sets the length.
[[nodiscard]] inline std::size_t begin_counted_array(std::string& out) {
  const std::size_t at = out.size();
  out.append("\xdc\x00\x00", 3);
  return at;
}
inline void end_counted_array(std::string& out, std::size_t at, std::size_t items) {
  out[at + 1] = static_cast<char>(static_cast<unsigned char>(items >> 8));
  out[at + 2] = static_cast<char>(static_cast<unsigned char>(items));
}

}  // namespace paxledger::wire

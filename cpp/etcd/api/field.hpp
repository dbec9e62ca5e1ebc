// What the tables of tables.hpp are made of.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

namespace paxledger::etcd {

// The type of a field is that of its member.
struct Field {
  enum Form : std::uint8_t {
    plain,
    text,          // a std::string that is `string` rather than `bytes`
    unless_empty,  // a message that is left out if all its fields are
  };
  std::uint32_t number;
  std::string_view name;
  Form form = plain;
};

// One alternative of a oneof.
template <class T, class Variant>
struct Choice {
  using Alternative = T;
  Variant& variant;
};

template <class T, class Variant>
Choice<T, Variant> choice(Variant& variant) {
  return {variant};
}

template <class T, class Wanted>
concept Is = std::same_as<std::remove_cvref_t<T>, Wanted>;

template <class T>
concept IsChoice = requires {
  typename T::Alternative;
};
template <class T>
concept IsOptional = std::same_as<T, std::optional<typename T::value_type>>;
template <class T>
concept IsRepeated = std::same_as<T, std::vector<typename T::value_type>>;
// A bool, an integer or an enum.
template <class T>
concept IsNumber = std::is_scalar_v<T>;

}  // namespace paxledger::etcd

// Every option of etcd 3.5 to 3.7, and what the front does with it (docs/decisions/0071).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace paxledger::etcd {

struct Flags;
struct GivenOption;

enum class Verdict : std::uint8_t { obeyed, harmless, refused };

struct EtcdOption {
  // A `boolean` needs no value on the command line, and `urls` may be repeated there.
  enum class Type : std::uint8_t { text, boolean, list, urls, path, number, duration };
  using Apply = Result<void> (*)(const GivenOption& given, Flags& flags);

  std::string_view name;
  Type type = Type::text;
  Verdict verdict = Verdict::harmless;
  // The note is the help of an obeyed option, and the reason for any other verdict.
  std::string_view note;
  Apply apply = nullptr;
  // With this value, a refused option asks for nothing that the front lacks.
  std::string_view harmless_value;
  // Ignoring such a refused option would weaken a protection, so even its variable stops the start.
  bool is_protective = false;
};

// One option, variable or key of the configuration file, as the user gave it.
struct GivenOption {
  enum class Source : std::uint8_t { variable, argument, file };

  const EtcdOption* option = nullptr;  // null if etcd has no such option
  Source source = Source::argument;
  std::string label;  // Messages call it so: "--name", "ETCD_NAME" or "etcd.yaml:3: name".
  // Commas separate the items of a list. An unknown key of a file has its refusal here.
  std::string value;
};

[[nodiscard]] const std::vector<EtcdOption>& etcd_options();
// Returns null for an unknown name. Names have no leading dashes.
[[nodiscard]] const EtcdOption* find_etcd_option(std::string_view name);
// Returns `; did you mean "NAME"?`, or nothing if no option and no name of `others` is similar.
[[nodiscard]] std::string suggest_option(std::string_view name,
                                         std::vector<std::string_view> others);

}  // namespace paxledger::etcd

// The one program for all targets. libFuzzer has main(), and ignores options with two dashes.
//
//   fuzz --list
//   fuzz --target=NAME --samples=FOLDER --write-seeds=FOLDER
//   fuzz --target=NAME [OPTION OF LIBFUZZER…] [CORPUS… | FILE…]
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <optional>
#include <span>

#include "base/invariant.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"

namespace paxledger::fuzz {
namespace {

Target chosen_target;

Targets all_targets() {
  Targets all;
  for (const Targets& group :
       {backup_targets(),        command_targets(),    topic_targets(),
        configuration_targets(), control_targets(),    curve_targets(),
        etcd_answer_targets(),   etcd_codec_targets(), etcd_connection_targets(),
        etcd_snapshot_targets(), history_targets(),    import_targets(),
        journal_targets(),       json_targets(),       kube_targets(),
        ledger_targets(),        proof_targets(),      readable_targets(),
        storage_targets(),       wire_targets(),       zmtp_targets()}) {
    all.insert(all.end(), group.begin(), group.end());
  }
  return all;
}

std::optional<std::string> find_option(std::span<char*> arguments, std::string_view prefix) {
  for (const std::string_view argument : arguments) {
    if (argument.starts_with(prefix)) return std::string(argument.substr(prefix.size()));
  }
  return std::nullopt;
}

void write_seeds(const Target& target, const std::string& folder) {
  const Seeds seeds = target.seeds();
  invariant(!seeds.empty(), "a target has seeds");
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    const std::string path = folder + "/" + std::to_string(i);
    std::ofstream file(path, std::ios::binary);
    file << seeds[i] << std::flush;
    invariant(file.good(), "the seed can be written to " + path);
    invariant(target.run(seeds[i]), "the target accepts its seed " + path);
  }
}

// Returns only if libFuzzer is to run.
void handle_options(std::span<char*> arguments) {
  if (find_option(arguments, "--list")) {
    for (const Target& target : all_targets())
      std::cout << target.name << ' ' << target.quick_inputs << '\n';
    std::exit(0);
  }
  const std::string name = find_option(arguments, "--target=").value_or("");
  for (const Target& target : all_targets()) {
    if (target.name == name) chosen_target = target;
  }
  if (!chosen_target.run) {
    std::cerr << "unknown target '" << name << "'; --list shows all\n";
    std::exit(2);
  }
  if (const auto folder = find_option(arguments, "--write-seeds=")) {
    set_samples_folder(find_option(arguments, "--samples=").value_or("."));
    write_seeds(chosen_target, *folder);
    std::exit(0);
  }
}

}  // namespace
}  // namespace paxledger::fuzz

extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
  paxledger::fuzz::handle_options({*arguments, static_cast<std::size_t>(*count)});
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  paxledger::fuzz::chosen_target.run({reinterpret_cast<const char*>(data), size});
  return 0;
}

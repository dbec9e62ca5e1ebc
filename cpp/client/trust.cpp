#include "client/trust.hpp"

#include <utility>

#include "client/files.hpp"

namespace paxledger::client {

Result<Trust> read_trust(const std::filesystem::path& file) {
  std::error_code error;
  if (!std::filesystem::exists(file, error) && !error) return Trust{};
  const auto text = read_file(file);
  if (!text) return text.error();
  if (const std::size_t gap = text->find("\n\n"); gap != std::string::npos) {
    auto keys = ledger::parse_cluster_keys(text->substr(0, gap + 1));
    std::string note = text->substr(gap + 2);
    const auto checkpoint = ledger::parse_note(note);
    if (keys && checkpoint) return Trust{std::move(*keys), *checkpoint, std::move(note)};
  }
  return Error{
      ErrorCode::configuration,
      file.string() + " does not hold keys and a checkpoint; restore it, or move it aside"};
}

Result<void> write_trust(const std::filesystem::path& file, const Trust& trust) {
  return write_atomically(file, ledger::to_text(*trust.keys) + "\n" + trust.note);
}

Result<void> replace_trusted_keys(const std::filesystem::path& file,
                                  const ledger::ClusterKeys& keys) {
  const auto held = lock_beside(file, std::chrono::seconds(10));
  if (!held) return held.error();
  const auto trust = read_trust(file);
  if (!trust) return trust.error();
  if (!trust->keys || trust->keys->cluster != keys.cluster) {
    return Error{ErrorCode::configuration,
                 file.string() +
                     " has no keys of this cluster to replace; the first verified read "
                     "with --keys stores them"};
  }
  return write_trust(file, {keys, trust->checkpoint, trust->note});
}

Result<ledger::ClusterKeys> read_keys(const std::filesystem::path& file) {
  const auto text = read_file(file);
  if (!text) return text.error();
  auto keys = ledger::parse_cluster_keys(*text);
  if (keys) return keys;
  return Error{ErrorCode::configuration, file.string() + ": " + keys.error().message +
                                             "; expected what `paxledger member keys` prints"};
}

}  // namespace paxledger::client

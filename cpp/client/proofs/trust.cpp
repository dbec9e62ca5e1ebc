#include "client/proofs/trust.hpp"

#include <utility>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"

namespace paxledger::client {
namespace {

constexpr std::string_view kTrustTitle = "paxledger/trust/";

// Returns the text of the keys, and that of the signed note that may follow. It undoes what an
// editor may have done to the lines, since the signatures cover the exact bytes.
Result<std::pair<std::string, std::string>> read_keys_and_note(const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(bytes, os::read_whole_file(file));
  std::string keys;
  std::string note;
  bool has_signature = false;
  for (const std::string& line : os::text_lines(bytes)) {
    if (line.starts_with('#')) continue;
    if (keys.empty() && line.starts_with(kTrustTitle)) {
      const std::string version = line.substr(kTrustTitle.size());
      if (version == "1") continue;
      return Error{ErrorCode::configuration,
                   file.string() + " is a trust file of version " + printable(version) +
                       ", and this program reads version 1; use the newer release that wrote it"};
    }
    const bool is_note = !note.empty() || (!keys.empty() && line.starts_with("paxledger/"));
    if (!is_note) {
      keys += line + '\n';
      continue;
    }
    if (line.starts_with("—") && !has_signature) {
      has_signature = true;
      note += '\n';  // An empty line comes before the signatures.
    }
    note += line + '\n';
  }
  return std::pair(std::move(keys), std::move(note));
}

}  // namespace

Result<Trust> read_trust(const std::filesystem::path& file) {
  std::error_code error;
  if (!std::filesystem::exists(file, error) && !error) return Trust{};
  ASSIGN_OR_RETURN(parts, read_keys_and_note(file));
  auto keys = ledger::parse_cluster_keys(parts.first);
  const auto checkpoint = ledger::parse_note(parts.second);
  if (keys && checkpoint) return Trust{std::move(*keys), *checkpoint, parts.second};
  return Error{
      ErrorCode::configuration,
      file.string() + " does not hold keys and a checkpoint; restore it, or move it aside"};
}

Result<void> write_trust(const std::filesystem::path& file, const Trust& trust) {
  return write_atomically(file, ledger::to_text(*trust.keys) + "\n" + trust.note);
}

Result<void> replace_trusted_keys(const std::filesystem::path& file,
                                  const ledger::ClusterKeys& keys) {
  ASSIGN_OR_RETURN(held, lock_beside(file, std::chrono::seconds(10)));
  ASSIGN_OR_RETURN(trust, read_trust(file));
  if (!trust.keys || trust.keys->cluster != keys.cluster) {
    return Error{ErrorCode::configuration,
                 file.string() +
                     " has no keys of this cluster to replace; the first verified read "
                     "with --keys stores them"};
  }
  return write_trust(file, {keys, trust.checkpoint, trust.note});
}

Result<ledger::ClusterKeys> read_keys(const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(parts, read_keys_and_note(file));
  auto keys = ledger::parse_cluster_keys(parts.first + parts.second);
  if (keys) return keys;
  return Error{ErrorCode::configuration,
               file.string() + " is not what `paxledger member keys` prints" +
                   (parts.first.starts_with("paxledger/") ? ": " + keys.error().message : "")};
}

}  // namespace paxledger::client

#include "sim/checks/erasure.hpp"

#include <set>

#include "disk/storage/blocks/compressed_file.hpp"

namespace paxledger::sim {
namespace {

constexpr std::string_view kSecretStart = "<secret ";

std::vector<std::string_view> secrets_in(std::string_view bytes) {
  std::vector<std::string_view> secrets;
  for (auto at = bytes.find(kSecretStart); at != bytes.npos;
       at = bytes.find(kSecretStart, at + 1)) {
    const std::size_t end = bytes.find('>', at);
    if (end != bytes.npos) secrets.push_back(bytes.substr(at, end + 1 - at));
  }
  return secrets;
}

std::set<std::string_view> pruned_secrets(const AgreedHistory& history, Height first) {
  std::set<std::string_view> pruned;
  for (const auto& [key, versions] : history.versions()) {
    if (!key.starts_with(kSecretsPrefix)) continue;
    for (std::size_t i = 1; i < versions.size() && versions[i].height < first; ++i) {
      if (const auto& value = versions[i - 1].value) pruned.insert(*value);
    }
  }
  // The network may have brought a late copy of the command into a block that is kept.
  for (Height height = first; height <= history.height(); height = height.next()) {
    for (const auto secret : secrets_in(history.block(height).ops.view())) pruned.erase(secret);
  }
  return pruned;
}

std::string plain_content(SimulatedDisk& disk, const std::string& path) {
  const auto file = storage::salvage_block_file(disk, path);
  if (!file || file->compressed_bytes == 0) return disk.content(path);
  std::string plain(file->size, '\0');
  return file->file->read_at(0, plain) ? plain : disk.content(path);
}

}  // namespace

std::string secret_value(std::uint64_t number) {
  return std::string(kSecretStart) + std::to_string(number) + ">";
}

std::string find_pruned_secret(const SimulatedDisk& disk, const AgreedHistory& history,
                               Height first) {
  if (first <= Height(1)) return {};
  const std::set<std::string_view> pruned = pruned_secrets(history, first);
  if (pruned.empty()) return {};
  const auto files = disk.copy();
  for (const std::string& path : files->paths()) {
    const std::string bytes = plain_content(*files, path);
    for (const std::string_view secret : secrets_in(bytes)) {
      if (pruned.contains(secret)) return path + " still has " + std::string(secret);
    }
  }
  return {};
}

}  // namespace paxledger::sim

#include "undo/kube/objects/prefixes.hpp"

#include <algorithm>

#include "client/keys/reads.hpp"

namespace paxledger::kube {
namespace {

constexpr std::size_t kRejectedPrefixesMax = 10'000;

}  // namespace

// A local check that saves a request for most keys of other programs.
bool Prefixes::may_follow_prefix(std::string_view rest) const {
  const std::size_t slash = rest.find('/');
  if (slash == std::string_view::npos) return rest.empty();
  const std::string_view folder = rest.substr(0, slash);
  const bool is_group = folder.find('.') != std::string_view::npos;
  return is_group || folder == "services" || built_in_.by_folder().contains(folder) ||
         std::ranges::count(kInternalFolders, folder) > 0;
}

Result<const Kinds*> Prefixes::find(std::string_view key) {
  for (const auto& [prefix, kinds] : found_) {
    if (key.starts_with(prefix)) return &kinds;
  }
  if (!key.starts_with('/')) return nullptr;
  if (rejected_.size() > kRejectedPrefixesMax) rejected_.clear();

  for (std::size_t slash = 0; slash != std::string_view::npos; slash = key.find('/', slash + 1)) {
    const std::string prefix(key.substr(0, slash + 1));
    if (rejected_.contains(prefix)) continue;
    if (prefix != kDefaultPrefix && !may_follow_prefix(key.substr(slash + 1))) continue;
    const std::string marker = prefix + "namespaces/kube-system";
    if (marker.size() > kv::kKeyBytesMax) break;
    const client::Outcome outcome =
        client::await([&](const auto& done) { client::read_key(db_, {.key = marker}, {}, done); });
    if (outcome.ok()) return &found_.try_emplace(prefix, prefix).first->second;
    if (outcome.code == ErrorCode::unauthorized) {
      was_denied_ = true;
    } else if (outcome.code != ErrorCode::not_found) {
      return outcome.error();
    }
    rejected_.insert(prefix);
  }
  return nullptr;
}

}  // namespace paxledger::kube

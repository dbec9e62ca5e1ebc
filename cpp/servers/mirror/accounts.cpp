#include "servers/mirror/accounts.hpp"

#include "base/try.hpp"
#include "client/history/read_mirror.hpp"
#include "etcd/store/snapshot.hpp"
#include "servers/mirror/source.hpp"
#include "servers/mirror/temporary_copy.hpp"

namespace paxledger::mirror {
namespace {

bool describes(const etcd::AuthStatusResponse& status, const etcd::Settings& accounts) {
  return status.enabled == accounts.is_enabled() &&
         std::max<std::uint64_t>(status.auth_revision, 1) == accounts.revision;
}

Result<etcd::Settings> fetch_accounts(etcd::Client& etcd, const etcd::Settings& known,
                                      config::DiskReserve reserve) {
  ASSIGN_OR_RETURN(status, etcd.auth_status());
  if (describes(status, known)) return known;
  if (describes(status, etcd::Settings())) return etcd::Settings();
  TemporaryCopy file(reserve);
  RETURN_IF_ERROR(etcd.snapshot([&file](std::string_view bytes) { return file.append(bytes); }));
  return etcd::SnapshotReader::settings_in(
      {file.size(), [&file](std::uint64_t at, std::size_t size) { return file.read(at, size); }});
}

}  // namespace

Result<etcd::Settings> read_accounts(client::Client& ledger) {
  const client::Outcome stored = ledger.get(kv::kFrontsPrefix).get();
  if (stored.code == ErrorCode::not_found) return etcd::Settings();
  if (!stored.ok()) return stored.error();
  if (auto accounts = etcd::Settings::parse(stored.value.view())) return std::move(*accounts);
  return Error{ErrorCode::damaged, "the accounts of etcd in the mirror are malformed"};
}

Result<bool> are_current(const etcd::Settings& accounts, etcd::Client& etcd) {
  ASSIGN_OR_RETURN(status, etcd.auth_status());
  return describes(status, accounts);
}

Result<std::optional<Error>> copy_accounts(etcd::Client& etcd, client::Client& ledger,
                                           config::DiskReserve reserve) {
  ASSIGN_OR_RETURN(known, read_accounts(ledger));
  const auto fetched = fetch_accounts(etcd, known, reserve);
  // An outage tells nothing about the accounts. It ends the comparison that they belong to.
  if (!fetched && fetched.error().code != ErrorCode::unauthorized) return fetched.error();
  const etcd::Settings closed = known.is_enabled() ? known : etcd::Settings{.enabled_at = 1};
  const std::string accounts = (fetched ? *fetched : closed).encode();
  if (accounts != known.encode()) {
    // A snapshot takes long. If the cluster was promoted meanwhile, the accounts are its own.
    ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger));
    RETURN_IF_ERROR(check_is_mirror(mirror));
    const client::Outcome written = ledger.execute(kv::ConfigureFronts{{}, accounts}).get();
    if (!written.ok()) return written.error();
  }
  return fetched ? std::nullopt : std::optional(fetched.error());
}

}  // namespace paxledger::mirror

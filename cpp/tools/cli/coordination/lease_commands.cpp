// lease grant, renew, revoke and list.
#include <fmt/format.h>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct LeaseArguments {
  std::uint64_t ttl_ms = 0;
  std::uint64_t id = 0;
  std::optional<std::size_t> limit;
  bool full = false;
};

Result<ExitCode> grant_lease(const CommonOptions& options, Connection& connection,
                             const LeaseArguments& arguments) {
  const client::Outcome outcome =
      connection.client->execute(kv::GrantLease(arguments.ttl_ms)).get();
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  const std::uint64_t id = ByteReader(outcome.value.view()).number<std::uint64_t>();
  return print(options, {{"lease", id}, {"ttl_ms", arguments.ttl_ms}}, std::to_string(id));
}

Result<ExitCode> use_lease(const CommonOptions& options, const LeaseArguments& arguments,
                           bool revokes) {
  ASSIGN_OR_RETURN(connection, connect(options));
  client::Client& client = *connection.client;
  const LeaseId id(arguments.id);
  const auto outcome = client::await([&](const auto& done) {
    if (revokes) {
      client.execute(kv::RevokeLease(id), {}, done);
    } else {
      client.renew(id, {}, done);
    }
  });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  Json json{{"lease", arguments.id}};
  if (revokes) json["revision"] = outcome.revision.value();
  return print(options, json,
               fmt::format("{} lease {}", revokes ? "revoked" : "renewed", arguments.id));
}

void list_lease(const kv::LeaseInfo& lease, const LeaseArguments& arguments, Listing& listing) {
  Json keys = Json::array();
  std::string names;
  for (const std::string& key : lease.keys) {
    set_bytes(keys.emplace_back(), "key", key);
    if (arguments.full || keys.size() <= 2)
      names += (names.empty() ? "" : " ") + (arguments.full ? escape(key) : shorten(key));
  }
  const std::size_t named = arguments.full ? keys.size() : std::min<std::size_t>(keys.size(), 2);
  if (lease.key_count > named) names += fmt::format(" … {} more", lease.key_count - named);
  listing.add_item({{"lease", lease.id.value()},
                    {"ttl_ms", lease.ttl_ms},
                    {"left_ms", lease.left_ms},
                    {"owner", printable(lease.owner, SIZE_MAX)},
                    {"key_count", lease.key_count},
                    {"keys", keys}});
  listing.add_row({std::to_string(lease.id.value()),
                   config::format_duration(std::chrono::milliseconds(lease.ttl_ms)),
                   fmt::format("{:.1f}s", static_cast<double>(lease.left_ms) / 1000),
                   lease.owner.empty() ? "-" : shorten(lease.owner), names.empty() ? "-" : names});
}

Result<ExitCode> list_all_leases(const CommonOptions& options, Connection& connection,
                                 const LeaseArguments& arguments) {
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "leases");
  kv::LeaseQuery query;
  if (arguments.full) query.keys_max = kv::kLeaseKeysMax;
  std::size_t count = 0;
  do {
    const auto page = client::await<Result<kv::LeasePage>>(
        [&](const auto& done) { connection.client->leases(query, {}, done); });
    if (!page) return listing.fail(page.error());
    for (const kv::LeaseInfo& lease : page->leases) {
      if (count == arguments.limit) break;
      if (count++ == 0) listing.add_row({"LEASE", "TTL", "LEFT", "OWNER", "KEYS"});
      list_lease(lease, arguments, listing);
      if (auto flushed = listing.flush_if_large(); !flushed) return listing.fail(flushed.error());
    }
    query.first = page->next;
  } while (query.first != kNoLease && count != arguments.limit);
  listing.close();
  if (count == 0) listing.add_text("no leases\n");
  return listing.finish();
}

}  // namespace

void add_lease_commands(CommandLine& line) {
  const auto lease = std::make_shared<LeaseArguments>();
  line.program.command("lease", "Grant, renew, revoke and list leases");
  Command& grant =
      line.add("lease grant", "Print the id of a new lease, for put --lease", grant_lease, lease);
  add_ttl(grant, "ttl", lease->ttl_ms, "The time to live after each renewal").required();
  grant.example("Get a lease for a minute", "LEASE=$(paxledger lease grant 1m)");
  grant.example("Attach a key to it", R"(paxledger put services/web up --lease "$LEASE")");

  Command& renew =
      line.add("lease renew", "Start the time to live of a lease again",
               [lease](const CommonOptions& options) { return use_lease(options, *lease, false); });
  renew.option("id", lease->id, "The id that `lease grant` printed").required();
  renew.example("Keep its keys alive", R"(paxledger lease renew "$LEASE")");

  Command& revoke =
      line.add("lease revoke", "End a lease, and delete its keys",
               [lease](const CommonOptions& options) { return use_lease(options, *lease, true); });
  revoke.option("id", lease->id, "The id that `lease grant` printed").required();
  revoke.example("Delete its keys now", R"(paxledger lease revoke "$LEASE")");

  Command& listing =
      line.add("lease list", "Show the leases with their keys", list_all_leases, lease);
  listing.option("--full", lease->full, "Name all keys, and do not cut them");
  add_limit(listing, lease->limit, "leases");
  listing.example("Show the first ten", "paxledger lease list --limit 10");
}

}  // namespace paxledger::cli

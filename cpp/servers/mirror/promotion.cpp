#include "servers/mirror/promotion.hpp"

#include <fmt/format.h>

#include <random>
#include <thread>

#include "base/try.hpp"
#include "client/keys/write_pipeline.hpp"
#include "servers/mirror/accounts.hpp"
#include "servers/mirror/comparison.hpp"
#include "servers/mirror/replicator.hpp"
#include "servers/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

Result<client::MirrorView> read_compared_mirror(client::Client& ledger) {
  ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger));
  RETURN_IF_ERROR(check_is_mirror(mirror));
  RETURN_IF_ERROR(mirror.gaps.check({}));
  if (mirror.differs()) {
    return Error{ErrorCode::unverified,
                 "the mirror differs from etcd, as `paxledger mirror verify` shows"};
  }
  if (!lacks_comparison(mirror)) return mirror;
  return Error{ErrorCode::unverified,
               "the keys have not been compared since they were copied; run `paxledger mirror "
               "verify` first"};
}

Result<void> check_accounts(etcd::Client& etcd, client::Client& ledger) {
  ASSIGN_OR_RETURN(accounts, read_accounts(ledger));
  const auto is_current = are_current(accounts, etcd);
  if (!is_current && is_current.error().code != ErrorCode::unauthorized) return is_current.error();
  if (is_current && *is_current) return {};
  return Error{ErrorCode::unverified,
               "the mirror may lack the present users and roles of etcd. Run `paxledger mirror "
               "verify` first. If etcd has authentication on, give both commands a user with the "
               "role root: --etcd-user root --etcd-password-file FILE"};
}

// Returns the granted seconds of all leases. Errors: too_large, if a cluster cannot hold them.
Result<std::map<LeaseId, std::uint64_t>> read_leases(etcd::Client& etcd) {
  constexpr std::size_t kNamedMax = 10;
  auto leases = etcd.leases();
  if (!leases && leases.error().code == ErrorCode::unauthorized) {
    return Error{ErrorCode::unauthorized,
                 "the user may not read the leases of etcd; name one with the role root: "
                 "--etcd-user root --etcd-password-file FILE"};
  }
  if (!leases) return leases;
  if (leases->size() > kv::kLeasesMax) {
    return Error{
        ErrorCode::too_large,
        fmt::format("etcd has {} leases, and a cluster holds {}; revoke some, or let them end",
                    leases->size(), kv::kLeasesMax)};
  }
  std::size_t count = 0;
  std::string ids;
  for (const auto& [id, seconds] : *leases) {
    if (seconds <= kv::kLeaseMillisecondsMax / 1000 || ++count > kNamedMax) continue;
    ids += fmt::format("{}{:x}", count == 1 ? "" : ", ", id.value());
  }
  if (count == 0) return leases;
  if (count > kNamedMax) ids += fmt::format(" and {} more", count - kNamedMax);
  return Error{
      ErrorCode::too_large,
      fmt::format("{} {} {} a time to live of more than 365 days. Put the keys that `etcdctl "
                  "lease timetolive --keys ID` lists again, with a shorter lease or none, "
                  "and then run `etcdctl lease revoke ID`",
                  count == 1 ? "lease" : "the leases", ids, count == 1 ? "has" : "have")};
}

Result<std::size_t> copy_leases(etcd::Client& etcd, client::Client& ledger) {
  ASSIGN_OR_RETURN(leases, read_leases(etcd));
  client::WritePipeline writes(ledger);
  std::string body;
  std::size_t left = leases.size();
  for (const auto& [id, seconds] : leases) {
    append_le(body, id.value());
    append_le(body, seconds * 1000);
    --left;
    if (left % kv::kLeasesPerCommandMax != 0) continue;
    RETURN_IF_ERROR(writes.add(kv::AdoptLeases{std::exchange(body, {})}));
  }
  invariant(body.empty(), "the last lease ends a command");
  RETURN_IF_ERROR(writes.wait_until_left(0));
  return leases.size();
}

Result<void> check_still(etcd::Client& etcd, Revision revision) {
  ASSIGN_OR_RETURN(now, etcd.revision());
  if (now == revision) return {};
  return Error{ErrorCode::compare_failed,
               fmt::format("etcd has moved from revision {0} to {1}: a writer still runs, or a "
                           "lease has ended. `paxledger diff --since {0}` shows the keys",
                           revision.value(), now.value())};
}

// A follower that is starting can take the mirror back, and a new leader ends an attempt too.
Result<Revision> catch_up(Replicator& replicator) {
  constexpr int kAttemptsMax = 5;
  for (int attempt = 1;; ++attempt) {
    auto reached = replicator.follow(Replicator::Until::caught_up);
    if (reached || reached.error().code != ErrorCode::compare_failed || attempt == kAttemptsMax) {
      return reached;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

Result<Promoted> end_mirror(client::Client& ledger, Revision revision) {
  ASSIGN_OR_RETURN(accounts, read_accounts(ledger));
  const client::Outcome ended = ledger.execute(kv::PromoteMirror{revision}).get();
  if (ended.code == ErrorCode::compare_failed) {
    return Error{ended.code, "the mirror has changed meanwhile; is etcd still being written?"};
  }
  if (!ended.ok()) return ended.error();
  return Promoted{.revision = revision, .accounts = std::move(accounts)};
}

Result<Promoted> promote_without_etcd(client::Client& ledger) {
  ASSIGN_OR_RETURN(mirror, read_compared_mirror(ledger));
  ASSIGN_OR_RETURN(promoted, end_mirror(ledger, mirror.revision));
  promoted.warnings.push_back(fmt::format(
      "etcd did not answer. Its writes after {} may be lost, and their revisions are used again, "
      "so restart all its clients. Leases whose time to live is unknown last an hour. The accounts "
      "are those that a comparison copied last",
      to_utc_text(mirror.progress.current_at)));
  if (promoted.accounts.is_enabled() && promoted.accounts.users.empty()) {
    promoted.warnings.emplace_back(
        "the accounts of etcd were never copied, so the fronts let nobody in; `paxledger user "
        "accounts USER --open` turns authentication off");
  }
  return promoted;
}

// Returns whether etcd answers.
Result<bool> check_keys_and_accounts(etcd::Client& etcd, client::Client& ledger,
                                     const PromotionOptions& options) {
  RETURN_IF_ERROR(read_compared_mirror(ledger));
  if (const auto revision = etcd.revision(); !revision) {
    Error error = revision.error();
    if (error.reason != Reason::cannot_connect) return error;
    if (options.is_forced) return false;
    error.message += ". If etcd is lost for good, --force promotes what the mirror has";
    return error;
  }
  RETURN_IF_ERROR(check_accounts(etcd, ledger));
  return true;
}

}  // namespace

Result<std::vector<std::string>> find_obstacles(etcd::Client& etcd, client::Client& ledger) {
  std::vector<std::string> obstacles;
  const auto note = [&obstacles](const auto& checked) -> Result<void> {
    if (checked) return {};
    const ErrorCode code = checked.error().code;
    const bool is_refusal = code == ErrorCode::unverified || code == ErrorCode::too_large ||
                            code == ErrorCode::unauthorized;
    if (!is_refusal) return checked.error();
    obstacles.push_back(checked.error().message);
    return {};
  };
  RETURN_IF_ERROR(note(read_compared_mirror(ledger)));
  RETURN_IF_ERROR(note(check_accounts(etcd, ledger)));
  RETURN_IF_ERROR(note(read_leases(etcd)));
  return obstacles;
}

Result<bool> check_promotion(etcd::Client& etcd, client::Client& ledger,
                             const PromotionOptions& options) {
  ASSIGN_OR_RETURN(etcd_answers, check_keys_and_accounts(etcd, ledger, options));
  if (etcd_answers) RETURN_IF_ERROR(read_leases(etcd));
  return etcd_answers;
}

Result<Promoted> promote(etcd::Client& etcd, client::Client& ledger,
                         const PromotionOptions& options) {
  ASSIGN_OR_RETURN(etcd_answers, check_keys_and_accounts(etcd, ledger, options));
  if (!etcd_answers) return promote_without_etcd(ledger);

  ASSIGN_OR_RETURN(revision, etcd.revision());
  std::this_thread::sleep_for(options.quiet);
  RETURN_IF_ERROR(check_still(etcd, revision));
  // Catch up here, in case no replicator runs. That also checks again that etcd was not restored.
  Replicator replicator(etcd, ledger, {.reserve = options.reserve}, std::random_device()(),
                        [](const std::string& /*line*/) {});
  RETURN_IF_ERROR(catch_up(replicator));
  RETURN_IF_ERROR(read_compared_mirror(ledger));
  ASSIGN_OR_RETURN(leases, copy_leases(etcd, ledger));
  RETURN_IF_ERROR(check_accounts(etcd, ledger));
  RETURN_IF_ERROR(check_still(etcd, revision));

  ASSIGN_OR_RETURN(promoted, end_mirror(ledger, revision));
  promoted.leases = leases;
  if (const auto afterwards = etcd.revision(); afterwards && *afterwards != revision) {
    promoted.lacks_writes = true;
    promoted.warnings.push_back(
        fmt::format("etcd has taken writes since, which this cluster LACKS. `etcdctl watch "
                    "--prefix '' --rev {}` "
                    "shows them",
                    revision.next().value()));
  }
  return promoted;
}

}  // namespace paxledger::mirror

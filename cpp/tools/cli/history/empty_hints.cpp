#include "tools/cli/history/empty_hints.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "client/history/diff_filter.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/user.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {
namespace {

// Tells whether a node or a user has this name now. Only administrators may read the users.
Result<bool> is_present_user(const Connection& connection, std::string_view name) {
  if (connection.configuration && connection.configuration->has_keys()) {
    for (const NodeId node : connection.configuration->node_ids()) {
      if (name == fmt::format("node {}", node.value())) return true;
    }
  }
  const client::Query users{.prefix = std::string(kv::kUserPrefix)};
  const client::CallOptions call{.deadline = connection.status_timeout};
  ASSIGN_OR_RETURN(scanned, client::scan(*connection.client, users, call));
  bool is_found = false;
  RETURN_IF_ERROR(scanned.pages->drain([&](const kv::ScanItem& item) {
    const auto user = kv::parse_user(item.value.view());
    if (user && user->name == name) is_found = true;
  }));
  return is_found;
}

}  // namespace

void hint_at_unknown_user(const Connection& connection, const std::string& name) {
  if (name == kv::kEtcdAuthor) return;
  const auto is_present = is_present_user(connection, name);
  if (!is_present) {
    say(
        fmt::format("the name '{}' was not checked, because the list of users cannot be read; "
                    "leave out --user to see who changed keys",
                    name));
  } else if (!*is_present) {
    say(
        fmt::format("warning: the cluster has no user '{}' now. Unless you mean a removed user or "
                    "one of an etcd front, check the name with `paxledger user list`",
                    name));
  }
}

Result<void> check_prefix_is_used(client::Client& client, const client::CallOptions& call,
                                  const std::string& prefix) {
  if (prefix.empty()) return {};
  const kv::PastQuery newest{.range = kv::KeyRange::of_prefix(prefix), .count_max = 1};
  const auto past = client::await<Result<wire::HistoryReply>>(
      [&](const auto& done) { client.history(newest, call, done); });
  if (past ? !past->page.changes.empty() : past.error().code != ErrorCode::pruned) return {};
  const client::Outcome present = client::await([&](const auto& done) {
    client::count(client, newest.range, kv::Consistency::linearizable, {}, call, done);
  });
  if (!present.ok() || present.count > 0) return {};
  return Error{
      ErrorCode::not_found,
      fmt::format("no key begins with '{}'{}", prefix,
                  prefix.ends_with('*') ? "; a prefix is not a pattern, so drop the star" : "")};
}

void hint_at_short_lived_keys(client::Client& client, const client::UndoQuery& query,
                              const client::Undo& undo) {
  const auto range = client::selected_range(query);
  const auto filter = client::DiffFilter::parse(query.only, query.exclude);
  if (!range || !filter || undo.since >= undo.until) return;
  const kv::PastQuery span{
      .range = *range, .from = kv::PastPlace{undo.until, {}}, .after = undo.since};
  const auto past = client::await<Result<wire::HistoryReply>>(
      [&](const auto& done) { client.history(span, {}, done); });
  if (!past) return;

  // Finds the start of the newest run of deletions. Just before it, all of its keys existed.
  const kv::PastChange* first = nullptr;
  std::set<std::string_view> seen;
  for (const kv::PastChange& change : past->page.changes) {
    if (first != nullptr && change.value && change.version == 1) break;
    const bool is_last = seen.insert(change.key.view()).second;
    if (!is_last || change.value || change.expired) continue;
    if (query.user && change.user != *query.user) continue;
    kv::Difference deletion{.last = change};
    deletion.before = kv::Difference::Before{};
    if (filter->selects(deletion)) first = &change;
  }
  if (first == nullptr) return;
  if (undo.since != Revision(0)) {
    const client::Outcome then = client::await([&](const auto& done) {
      client::read_key(client, {.key = first->key.view(), .moment = {undo.since, {}}}, {}, done);
    });
    if (then.code != ErrorCode::not_found) return;
  }
  say(
      fmt::format("'{}' was both created and deleted after that moment, so it does not return. "
                  "It still existed at --since {}; `paxledger activity` lists other deletions",
                  first->key.view(), first->revision.value() - 1));
}

void hint_at_earlier_undo(client::Client& client, const client::UndoQuery& query,
                          const client::Undo& undo) {
  const auto range = client::selected_range(query);
  const bool is_narrowed = query.user || !query.only.empty() || !query.exclude.empty();
  if (!range || is_narrowed || !query.until.is_present() || undo.since >= undo.until) return;
  const kv::PastQuery span{
      .range = *range, .from = kv::PastPlace{undo.until, {}}, .after = undo.since};
  const auto past = client::await<Result<wire::HistoryReply>>(
      [&](const auto& done) { client.history(span, {}, done); });
  if (!past) return;

  // A key that was only created and deleted shows no undo. One that has a value again does.
  std::set<std::string_view> seen;
  const auto is_back = [&seen](const kv::PastChange& change) {
    return seen.insert(change.key.view()).second && change.value;
  };
  if (std::ranges::none_of(past->page.changes, is_back)) return;
  say(fmt::format("it is undone already, at revision {}: the keys are as they were at that moment",
                  past->page.changes.front().revision.value()));
}

}  // namespace paxledger::cli

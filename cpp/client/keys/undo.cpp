#include "client/keys/undo.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "client/keys/diff.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/request.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "kv/user.hpp"

namespace paxledger::client {
namespace {

using Planned = Done<std::shared_ptr<const Undo>>;
using MaybeItem = std::optional<kv::ScanItem>;

Result<kv::DiffQuery> diff_query_of(const UndoQuery& query) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::bad_request, why}; };
  if (query.key && query.prefix) return refuse("name either a key or a prefix");
  if (query.key == "") return refuse("invalid key: must not be empty");
  if (query.prefix == "" && !query.takes_all_keys)
    return refuse("the prefix is empty; name the keys that are to go back");
  if (kv::is_system_key(query.key.value_or(query.prefix.value_or("")))) {
    return refuse("system keys cannot be undone");
  }
  if (query.user == "") return refuse("the name of the user is empty");
  if (query.revision && (query.since || !query.until.is_present())) {
    return refuse("name either a revision or moments");
  }
  if (query.revision == Revision(0)) return refuse("the first revision is 1");
  if (!query.revision && !query.key && !query.prefix && !query.user) {
    return refuse("name what to undo: a revision, a key, a prefix or a user");
  }
  if (!query.revision && !query.since && (!query.key || query.user)) {
    return refuse("name the moment since which the changes are to be undone");
  }
  kv::DiffQuery diff{query.key ? kv::KeyRange::of_key(*query.key)
                               : kv::KeyRange::of_prefix(query.prefix.value_or("")),
                     query.since.value_or(kv::Moment()), query.until, query.user};
  if (query.revision) {
    diff.since = {Revision(query.revision->value() - 1), {}};
    diff.until = {query.revision, {}};
  }
  return diff;
}

bool has_changed(const kv::Difference& difference, const MaybeItem& present) {
  return recipes::revision_after(difference) != (present ? present->revision : Revision(0));
}

bool is_undone(const kv::Difference& difference, const MaybeItem& present) {
  if (!difference.before) return !present;
  return present && present->value == difference.before->value && present->lease == kNoLease;
}

Error conflict_of(const kv::Difference& difference, const MaybeItem& present) {
  return {ErrorCode::compare_failed,
          "key " + in_quotes(difference.last.key.view()) + " has changed after revision " +
              std::to_string(difference.last.revision.value()) +
              (present ? ", at revision " + std::to_string(present->revision.value())
                       : ": it was deleted")};
}

void read_present(Client& client, std::span<const kv::Difference> differences,
                  const CallOptions& call, Done<Entries> done) {
  std::vector<std::string> keys;
  keys.reserve(differences.size());
  for (const kv::Difference& each : differences) keys.emplace_back(each.last.key.view());
  get_many(client, std::move(keys), kv::Consistency::linearizable, {}, call, std::move(done));
}

// For a plan that ends before the present.
void compare_with_present(Client& client, const std::shared_ptr<Undo>& undo,
                          const CallOptions& call, const Planned& done) {
  read_present(client, undo->plan.changes, call, [undo, done](const Result<Entries>& present) {
    if (!present) return done(present.error());
    recipes::UndoPlan& plan = undo->plan;
    std::vector<kv::Difference> open;
    for (std::size_t i = 0; i < plan.changes.size(); ++i) {
      kv::Difference& each = plan.changes[i];
      if (plan.steps.size() > 1 && is_undone(each, present->items[i])) continue;
      if (has_changed(each, present->items[i])) {
        Error error = conflict_of(each, present->items[i]);
        error.message += "; nothing was written";
        return done(std::move(error));
      }
      open.push_back(std::move(each));
    }
    auto left_alone = std::move(plan.left_alone);
    plan = recipes::UndoPlan::of(std::move(open), {});
    plan.left_alone = std::move(left_alone);
    done(std::shared_ptr<const Undo>(undo));
  });
}

void plan_diff(Client& client, const kv::DiffQuery& query, const CallOptions& call,
               const Planned& done) {
  const auto diff = std::make_shared<Diff>(query, call.tie);
  diff->rest(client, call, [=, &client](Result<Diff::Page> differences) {
    if (!differences) return done(differences.error());
    const auto undo =
        std::make_shared<Undo>(Undo{recipes::UndoPlan::of(std::move(*differences), query.user),
                                    diff->since(), diff->until(), call.tie});
    if (query.until.is_present()) return done(std::shared_ptr<const Undo>(undo));
    compare_with_present(client, undo, call, done);
  });
}

void plan_last_change(Client& client, const kv::PastQuery& last, kv::DiffQuery query,
                      const CallOptions& call, const Planned& done) {
  client.history(last, call, [=, &client](Result<wire::HistoryReply> reply) mutable {
    if (!reply) return done(reply.error());
    auto& [changes, next] = reply->page;
    if (changes.empty() && next) {
      return plan_last_change(client,
                              {.range = last.range, .from = std::move(next), .count_max = 1},
                              std::move(query), call, done);
    }
    if (changes.empty()) {
      return done(Error{ErrorCode::not_found, in_quotes(last.range.from) + " was never written"});
    }
    query.since = {Revision(changes.front().revision.value() - 1), {}};
    query.until = {changes.front().revision, {}};
    plan_diff(client, query, call, done);
  });
}

// Carries the steps out, one after the other.
struct Undoing : std::enable_shared_from_this<Undoing> {
  Client* client = nullptr;
  std::shared_ptr<const Undo> undo;
  CallOptions call;
  Client::Callback done;
  std::size_t step = 0;
  Revision revision;

  void send() {
    const recipes::UndoPlan& plan = undo->plan;
    if (step == plan.steps.size())
      return done({.revision = revision, .count = plan.changes.size()});
    std::string bytes;
    const kv::Operation command = plan.command(step, bytes);
    client->execute(command, call, [self = shared_from_this()](Outcome outcome) {
      const bool is_refused =
          outcome.code == ErrorCode::compare_failed ||
          (outcome.ok() && kv::choices_of(outcome.value.view()).starts_with('\0'));
      if (is_refused) return self->name_conflict();
      if (!outcome.ok()) return self->fail(std::move(outcome));
      self->revision = outcome.revision;
      ++self->step;
      self->send();
    });
  }

  void name_conflict() {
    const recipes::UndoPlan& plan = undo->plan;
    const std::span keys(plan.changes.data() + plan.begin_of(step),
                         plan.changes.data() + plan.steps[step]);
    read_present(
        *client, keys, call, [self = shared_from_this(), keys](const Result<Entries>& now) {
          Error error{ErrorCode::compare_failed, "a key has changed since the plan was made"};
          for (std::size_t i = now ? keys.size() : 0; i-- > 0;) {
            if (has_changed(keys[i], now->items[i])) error = conflict_of(keys[i], now->items[i]);
          }
          error.message += "; nothing was written";
          self->fail(Outcome::of(error));
        });
  }

  void fail(Outcome outcome) const {
    outcome.count = undo->plan.begin_of(step);
    if (step > 0) {
      outcome.message = "step " + std::to_string(step + 1) + " of " +
                        std::to_string(undo->plan.steps.size()) + ": " + outcome.error().message +
                        " in this step. The steps before took " + std::to_string(outcome.count) +
                        " keys back; run the undo again for the others";
    }
    done(std::move(outcome));
  }
};

}  // namespace

void plan_undo(Client& client, const UndoQuery& query, const CallOptions& call,
               const Planned& done) {
  const auto diff = diff_query_of(query);
  if (!diff) return done(diff.error());
  if (query.revision || query.since) return plan_diff(client, *diff, call.tied(), done);
  kv::PastQuery last{.range = diff->range, .time = query.until.time, .count_max = 1};
  if (query.until.revision) last.from = {*query.until.revision, {}};
  plan_last_change(client, last, *diff, call.tied(), done);
}

std::vector<std::string> warnings_of(const recipes::UndoPlan& plan) {
  constexpr std::size_t kNamedMax = 5;
  std::vector<std::string> warnings;
  for (std::size_t i = 0; i < std::min(plan.left_alone.size(), kNamedMax); ++i) {
    const auto& [difference, why] = plan.left_alone[i];
    warnings.push_back("the undo leaves " + in_quotes(difference.last.key.view()) +
                       " alone: " + std::string(to_string(why)));
  }
  if (plan.left_alone.size() > kNamedMax) {
    warnings.push_back("the undo leaves " + std::to_string(plan.left_alone.size() - kNamedMax) +
                       " more keys alone; plan_undo lists them");
  }
  if (plan.steps.size() > 1) {
    warnings.push_back("the undo of " + std::to_string(plan.changes.size()) + " keys takes " +
                       std::to_string(plan.steps.size()) + " transactions, so it is not atomic");
  }
  return warnings;
}

void undo(Client& client, const std::shared_ptr<const Undo>& undo, const CallOptions& call,
          const Client::Callback& done) {
  const auto undoing = std::make_shared<Undoing>();
  undoing->client = &client;
  undoing->undo = undo;
  undoing->call = {call.deadline, call.endpoint, undo->tie};
  undoing->done = done;
  undoing->send();
}

}  // namespace paxledger::client

// Reads of the past, which nodes answer from their memory or from their disks. The rule:
//  - past: a scan and a get at an old revision, and the pages of the history, equal the model.
#include <algorithm>

#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

Async<void> scan_at(Program& program, Revision revision) {
  const auto scan = [&](const auto& done) {
    client::scan(program.client(), {.prefix = std::string(kProgramsPrefix), .revision = revision},
                 {}, done);
  };
  const auto scanned = co_await program.call<Result<client::Scanned>>(scan);
  if (!program.record_past("old scan", scanned, revision)) co_return;

  Model::State found;
  const auto drained = scanned->pages->drain([&found](const kv::ScanItem& item) {
    found[std::string(item.key.view())] = {std::string(item.value.view()), item.created.value(),
                                           item.revision.value(), item.version, item.lease.value()};
  });
  Model::State expected = program.model().state_at(revision.value());
  std::erase_if(expected,
                [](const auto& each) { return !each.first.starts_with(kProgramsPrefix); });
  if (!drained || found != expected) {
    program.report("past: a scan at revision " + std::to_string(revision.value()) +
                   " differs from the model");
  }
}

Async<void> get_at(Program& program, const std::string& key, Revision revision) {
  const auto get = [&](const auto& done) {
    client::read_key(program.client(), {.key = key, .moment = {revision, {}}}, {}, done);
  };
  const client::Outcome outcome = co_await program.call(get);
  const bool is_found = program.record_past("old get", outcome.error(), revision);
  if (!is_found && outcome.code != ErrorCode::not_found) co_return;

  const auto expected = value_in(program.model().state_at(revision.value()), key);
  if (outcome.ok() ? expected != outcome.value.view() : expected.has_value()) {
    program.report("past: " + key + " at revision " + std::to_string(revision.value()) +
                   " differs from the model");
  }
}

Async<void> list_history(Program& program, const std::string& key, Revision newest) {
  std::vector<Model::Change> expected;  // The pages begin at its end.
  std::ranges::copy_if(program.model().changes(), std::back_inserter(expected),
                       [&](const Model::Change& change) {
                         return change.key == key && change.revision <= newest.value();
                       });
  kv::PastQuery query{
      .range = kv::KeyRange::of_key(key), .from = kv::PastPlace{newest, {}}, .count_max = 5};
  const auto ask = [&](const auto& done) { program.client().history(query, {}, done); };
  while (query.from) {
    const auto reply = co_await program.call<Result<wire::HistoryReply>>(ask);
    // After the oldest change, only the whole history shows that there was none before it.
    const Revision oldest(expected.empty() ? 0 : expected.back().revision - 1);
    if (!program.record_past("history", reply, oldest)) co_return;
    for (const kv::PastChange& change : reply->page.changes) {
      if (expected.empty() || expected.back().revision != change.revision.value()) {
        co_return program.report("past: the history of " + key +
                                 " has other revisions than the model");
      }
      const auto& item = expected.back().item;
      if (change.value ? !item || item->value != change.value->view() : item.has_value()) {
        program.report("past: the history of " + key + " has other values than the model");
      }
      expected.pop_back();
    }
    query.from = reply->page.next;
  }
  if (!expected.empty()) program.report("past: the history of " + key + " ends early");
}

}  // namespace

Async<void> read_the_past(Program& program) {
  const auto& changes = program.model().changes();
  const Revision revision = program.draw_revision();
  if (changes.empty() || revision == Revision(0)) co_return;
  const std::string key = changes[program.prng().below(changes.size())].key;
  if (program.prng().chance(1, 3)) {
    co_await scan_at(program, revision);
  } else if (program.prng().chance(1, 2)) {
    co_await get_at(program, key, revision);
  } else {
    co_await list_history(program, key, revision);
  }
}

}  // namespace paxledger::sim

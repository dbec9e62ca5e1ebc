// Views of the past, differences and undos, against a model that keeps every state.
#include <gtest/gtest.h>

#include <map>

#include "core/kv/transactions/transaction_results.hpp"
#include "core/kv/user.hpp"
#include "core/recipes/undo.hpp"
#include "disk/history/audit.hpp"
#include "disk/history/differ.hpp"
#include "disk/history/past_view.hpp"
#include "unit/history/history_node.hpp"

namespace paxledger::history {
namespace {

using Values = std::map<std::string, std::string>;

// Each turn gets a new reader. Some have no time left, so that the work must be resumed.
template <class Value, class Job>
Result<Value> finish(HistoryNode& node, Job& job) {
  for (;;) {
    Reader reader = node.reader();
    if (node.ledger.prng.chance(1, 2)) reader.charge(Reader::kSearchedBytesMax);
    auto turn = job.advance(reader);
    if (!turn) return turn.error();
    if (*turn) return std::move(**turn);
  }
}

Revision kept_revision(HistoryNode& node) {
  return Revision(node.ledger.prng.between(node.floor(), node.ledger.model.revision()));
}

void check_view(HistoryNode& node) {
  RandomLedger& ledger = node.ledger;
  Prng& prng = ledger.prng;
  kv::TransactionWriter writer;
  const kv::KeyRange range = ledger.range();
  if (kv::is_system_key(range.from)) return;
  const bool is_range = prng.chance(2, 3);
  for (std::uint64_t left = is_range ? 1 : prng.between(1, 6); left > 0; --left) {
    const std::string key = ledger.key();
    writer.then(
        {.keys = is_range ? kv::Keys::of(range) : kv::Keys{key},
         .reverse = prng.chance(1, 2),
         .keys_only = prng.chance(1, 4),
         .count = prng.chance(1, 2),
         .limit = prng.chance(1, 3) ? kv::kNoLimit : static_cast<std::uint32_t>(prng.below(6))});
  }
  const Revision at = kept_revision(node);
  auto view = PastView::of(SharedBytes(writer.encode()), node.state(), at, prng.below(2) << 20);
  const auto results = finish<std::string>(node, view.value());
  ASSERT_TRUE(results.ok()) << results.error().message;
  EXPECT_EQ(*results, ledger.model.view(writer.encode(), at.value()));
}

std::vector<kv::Difference> all_rows(HistoryNode& node, kv::DiffQuery query) {
  std::vector<kv::Difference> rows;
  do {
    Differ differ(query, node.state().revision);
    const kv::DiffPage page = finish<kv::DiffPage>(node, differ).value();
    std::ranges::copy(kv::decode_rows(page.body).value(), std::back_inserter(rows));
    query.from = page.next;
  } while (query.from);
  return rows;
}

void check_diff(HistoryNode& node) {
  const auto [since, until] = std::minmax({kept_revision(node), kept_revision(node)});
  const kv::DiffQuery query{node.ledger.range(), {since, {}}, {until, {}}};
  if (kv::is_system_key(query.range.from)) return;
  const sim::Model::State before = node.ledger.model.state_at(since.value());
  const sim::Model::State after = node.ledger.model.state_at(until.value());
  using Sides = std::array<std::optional<sim::Model::Item>, 2>;
  std::map<std::string, Sides> expected;
  for (const auto& [key, item] : before) expected[key][0] = item;
  for (const auto& [key, item] : after) expected[key][1] = item;
  std::erase_if(expected, [&](const auto& each) {
    const auto& [old, young] = each.second;
    return !query.range.contains(each.first) || kv::is_system_key(each.first) ||
           (old && young && old->value == young->value && old->lease == young->lease);
  });
  std::vector<std::pair<std::string, Sides>> found;
  kv::AnswerDigest digest(query, since, until);
  for (const kv::Difference& row : all_rows(node, query)) {
    const auto& [old, last] = row;
    Sides& sides = found.emplace_back(last.key.view(), Sides()).second;
    if (old) {
      sides[0] = {std::string(old->value.view()), old->created.value(), old->revision.value(),
                  old->version, old->lease.value()};
    }
    if (last.value) {
      sides[1] = {std::string(last.value->view()), last.created.value(), last.revision.value(),
                  last.version, last.lease.value()};
    }
    digest.add(row);
  }
  EXPECT_TRUE(found == decltype(found)(expected.begin(), expected.end()));

  kv::DiffQuery to_sign = query;
  to_sign.signs = true;
  Differ differ(to_sign, node.state().revision);
  EXPECT_EQ(finish<kv::DiffPage>(node, differ)->body.view(), digest.digest().view());
}

// The sheets are so small that most pages give seconds up.
void check_tallies(HistoryNode& node) {
  const auto [since, until] = std::minmax({kept_revision(node), kept_revision(node)});
  kv::Tally expected;
  for (const sim::Model::Change& change : node.ledger.model.changes()) {
    if (change.revision <= since.value() || change.revision > until.value()) continue;
    if (kv::is_system_key(change.key)) continue;
    if (!change.item) ++expected.deleted;
    if (change.item) ++(change.previous ? expected.changed : expected.created);
  }
  kv::Tally found;
  for (Revision rest = until; rest > since;) {
    kv::TallySheet sheet({}, node.ledger.prng.between(1, 400));
    rest = node.reader().tally({}, since, rest, sheet).value();
    for (const kv::Tally& tally : sheet.finish()) found.add(tally);
  }
  EXPECT_EQ(std::tie(found.created, found.changed, found.deleted),
            std::tie(expected.created, expected.changed, expected.deleted));
}

Values values_of(const sim::Model::State& state, const kv::KeyRange& range) {
  Values values;
  for (const auto& [key, item] : state) {
    if (range.contains(key) && !kv::is_system_key(key)) values[key] = item.value;
  }
  return values;
}

// Another block may come between the plan and the undo.
void check_undo(HistoryNode& node) {
  const sim::Model& model = node.ledger.model;
  const kv::DiffQuery query{node.ledger.range(), {kept_revision(node), {}}};
  if (kv::is_system_key(query.range.from)) return;
  const auto plan = recipes::UndoPlan::of(all_rows(node, query), {});
  if (plan.changes.empty()) return;
  const sim::Model::State planned = model.state_at(model.revision());
  node.grow(static_cast<int>(node.ledger.prng.below(2)));
  const sim::Model::State present = model.state_at(model.revision());
  const sim::Model::State then = model.state_at(query.since.revision->value());
  const auto item = [](const sim::Model::State& state, const std::string& key) {
    return state.contains(key) ? std::optional(state.at(key)) : std::nullopt;
  };
  Values expected = values_of(present, {});
  bool has_changed = false;
  for (const auto* state : {&then, &planned}) {
    for (const auto& [key, value] : values_of(*state, query.range)) {
      const auto old = item(then, key);
      const auto seen = item(planned, key);
      if ((old ? old->lease : seen->lease) != 0) continue;
      if (old && seen && old->value == seen->value && seen->lease == 0) continue;
      has_changed |= seen != item(present, key);
      old ? void(expected[key] = old->value) : void(expected.erase(key));
    }
  }
  std::string bytes;
  ASSERT_EQ(plan.steps.size(), 1U);
  ASSERT_TRUE(node.store->add(node.ledger.run(plan.command(0, bytes))).ok());
  EXPECT_EQ(values_of(model.state_at(model.revision()), {}),
            has_changed ? values_of(present, {}) : expected);
}

TEST(Past, EqualsTheModelAmongPowerLossesSnapshotsAndPruning) {
  for (std::uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    HistoryNode node(seed);
    Prng& prng = node.ledger.prng;
    for (int round = 0; round < 6; ++round) {
      node.grow(15);
      node.disk.crash_at(node.disk.operations() + prng.below(24));
      node.take_snapshot();
      if (seed % 3 != 0) node.prune(Height(prng.below(node.snapshot.value() + 1)));
      node.disk.power_loss(sim::SimulatedDisk::Unsynced::random, prng);
      node.start();
      for (int i = 0; i < 10; ++i) {
        check_view(node);
        check_view(node);
        check_diff(node);
        check_tallies(node);
        check_undo(node);
      }
      node.check();
    }
  }
}

TEST(Past, ComesInPagesThatNeedNoOtherRoom) {
  HistoryNode node(1);
  const auto write_all = [&node](kv::Step::Kind kind, std::string_view value) {
    kv::TransactionWriter writer;
    for (int key = 0; key < 9000; ++key) writer.then({kind, {std::to_string(key)}, value});
    ASSERT_TRUE(node.store->add(node.ledger.run(kv::Transaction{writer.encode()})).ok());
  };
  write_all(kv::Step::Kind::put, "old");
  write_all(kv::Step::Kind::remove, "");
  for (const bool reverse : {false, true}) {
    kv::KeyRange rest;
    std::vector<std::size_t> sizes;
    for (bool more = true; more;) {
      const SharedBytes get(
          kv::TransactionWriter().then({.keys = kv::Keys::of(rest), .reverse = reverse}).encode());
      auto view = PastView::of(get, node.state(), Revision(1), 1 << 20);
      const std::string results = finish<std::string>(node, view.value()).value();
      const kv::StepResult page = kv::decode_results(get.view(), results)->results.front();
      const std::string last(page.decode_entries().back().key);
      reverse ? rest.to = last : rest.from = last + '\0';
      sizes.push_back(page.count);
      more = page.more;
    }
    EXPECT_EQ(sizes, (std::vector<std::size_t>{4096, 4096, 808}));
  }
  const auto plan = recipes::UndoPlan::of(all_rows(node, {.since = {Revision(1), {}}}), {});
  EXPECT_EQ(plan.steps, (std::vector<std::size_t>{8192, 9000}));
}

TEST(Past, IsPrunedBelowTheFloorButNotWhereTheBaseIsDamaged) {
  HistoryNode node(1);
  const auto put = [&node](std::string_view value) {
    ASSERT_TRUE(node.store->add(node.ledger.run(kv::Put{"k", value})).ok());
  };
  put("first");
  put("second");
  node.take_snapshot();
  node.prune(node.snapshot.next());
  put("third");
  const auto get_at = [&node](std::uint64_t revision) {
    const SharedBytes get(kv::TransactionWriter().then({.keys = {"k"}}).encode());
    auto view = PastView::of(get, node.state(), Revision(revision), 0);
    return finish<std::string>(node, view.value());
  };
  EXPECT_EQ(get_at(1).error().code, ErrorCode::pruned);
  EXPECT_TRUE(get_at(2)->ends_with("second"));
  node.disk.flip("/node/history/00000000000000000003.base", 35, 1);
  node.start();
  EXPECT_EQ(get_at(2).error().code, ErrorCode::damaged);
  EXPECT_TRUE(node.store->base()->is_damaged());
}

TEST(Audit, DoesNotDependOnSegmentsAndFindsEveryChangedByte) {
  HistoryNode node(2);
  Table whole({Height(1), Height(0), {}, {}});
  while (node.store->part_count() < 3) node.grow(1);
  engine::AppliedState state(RandomLedger::kCluster);
  for (const ledger::Block& block : node.ledger.blocks) whole.add(state.apply_block(block)->record);
  Digest expected;
  add_to_digest(expected, whole, Height(2), state.height());
  const auto audit = [&] {
    SegmentAudit job(Height(2), state.height());
    for (Reader reader = node.reader(); !job.advance(reader).value();) {
    }
    return job;
  };
  EXPECT_EQ(audit().digest, expected);
  EXPECT_TRUE(audit().problems.empty());
  const std::string path = segment_path("/node/history", Height(1));
  const std::size_t size = node.disk.content(path).size();
  for (std::size_t offset = 0; offset < size; offset += 11) {
    node.disk.flip(path, offset, 4);
    EXPECT_EQ(audit().problems.size(), 1U) << offset;
    node.disk.flip(path, offset, 4);
  }
}

}  // namespace
}  // namespace paxledger::history

// The run lists, the recent blocks and the history give a reader the same messages.
#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/topics_as_keys/publish.hpp"
#include "disk/history/reader.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::history {
namespace {

// By number: "topic=value".
using MessageTexts = std::map<std::uint64_t, std::string>;
enum class Source : std::uint8_t { lists, memory, history };

// A ledger that begins at cluster version 5, and its own list of all that was published.
class MessageLedger {
 public:
  explicit MessageLedger(std::uint64_t seed) : prng(Seed{seed}) {
    EXPECT_TRUE(disk_.make_directories("/node").ok());
    store_ = *Store::open(disk_, "/node/history", {{}, state.head().hash, {}, Height(1)},
                          prng.between(3, 300));
    append({kv::encode_command({kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(9)}),
            std::string(kv::leader_command(kv::RaiseVersion{Version(5)}).view())});
  }

  void run(const kv::Operation& operation) { append({encode(operation)}); }

  // One block, whose commands each mix several topics.
  void publish(std::size_t padding = 0) {
    static constexpr std::string_view kTopics[] = {"a", "a", "a/b", "b"};
    std::vector<std::string> commands;
    std::uint64_t number = state.store().revision().value();
    for (std::uint64_t left = prng.between(1, 3); left > 0; --left) {
      kv::AppendWriter runs;
      std::string keys;
      for (std::uint64_t count = prng.between(1, 6); count > 0; --count) {
        const std::string topic(kTopics[prng.below(std::size(kTopics))]);
        const std::string list = kv::TopicKeys(topic).prefix;
        const std::string value = std::to_string(++number) + std::string(padding, '.');
        runs.add({list, value});
        kv::append_publication(keys, {list, value});
        published[number] = std::string(topic).append("=").append(value);
      }
      const bool has_runs = state.store().version() >= kv::kRunsVersion;
      commands.push_back(has_runs ? encode(kv::Append{runs.encode()})
                                  : encode(kv::Publish{keys, 0}));
    }
    append(commands);
  }

  void purge(std::string_view topic, std::uint64_t first, std::uint64_t last) {
    const kv::EditTopic::Edit edit{kv::EditTopic::Action::purge, first, last};
    run(kv::EditTopic{{kv::TopicKeys(topic).prefix, edit.encode()}});
  }

  void upgrade() {
    append({std::string(kv::leader_command(kv::RaiseVersion{kv::kRunsVersion}).view())});
    for (const kv::StateMachine& store = state.store(); store.find(kv::kConversionKey);) {
      std::vector<std::string> commands;
      for (const SharedBytes& each :
           kv::ConvertTopic::next_commands(store.tree(), store.topic_index(), store.time(), 100)) {
        commands.emplace_back(each.view());
      }
      append(commands);
    }
  }

  // Returns nothing if the source does not have the runs.
  std::optional<SharedBytes> page(const kv::MessageQuery& query, Source source) {
    kv::MessagePlan plan(query, state.store());
    std::uint64_t work = 0;
    if (source == Source::history) {
      const auto read = [this](Height height) -> Result<SharedBytes> {
        return SharedBytes(ledger::encode_block(blocks_.at(height.value() - 1)));
      };
      return *Reader(*store_, {Height(1), read}).follow_messages(plan);
    }
    if (source == Source::memory) {
      if (!state.recent_messages().plan(plan, work)) return std::nullopt;
      return *state.recent_messages().load(plan);
    }
    if (!kv::plan_from_lists(plan, state.store(), work)) return std::nullopt;
    return *plan.load([this](Height height) { return blocks_.at(height.value() - 1).ops; });
  }

  // Reads page after page, as a feed does.
  std::optional<MessageTexts> read_all(kv::MessageQuery query, Source source) {
    const Revision end = query.reads_kept() ? query.kept_through : state.store().revision();
    MessageTexts texts;
    while (query.after < end) {
      const std::optional<SharedBytes> bytes = page(query, source);
      if (!bytes) return std::nullopt;
      const kv::MessagePage found = *kv::decode_message_page(bytes->view());
      EXPECT_LE(found.messages.size(), query.count_max);
      for (const kv::PagedMessage& each : found.messages) {
        EXPECT_LT(std::exchange(query.after, each.number), each.number);
        texts[each.number.value()] = std::string(each.topic).append("=").append(each.value);
      }
      invariant(found.through > query.after || !found.messages.empty(), "a page makes progress");
      query.after = found.through;
    }
    return texts;
  }

  [[nodiscard]] MessageTexts expected(const kv::MessageQuery& query) const {
    MessageTexts texts(published.upper_bound(query.after.value()), published.end());
    std::erase_if(texts, [&](const auto& each) {
      const Revision number(each.first);
      const std::string topic = each.second.substr(0, each.second.find('='));
      const auto has_it = [number](kv::NumberRange range) { return range.contains(number); };
      if (query.is_prefix ? !topic.starts_with(query.topic) : topic != query.topic) return true;
      if (!query.only.empty() && std::ranges::none_of(query.only, has_it)) return true;
      const kv::RunList list(state.store().tree(), kv::TopicKeys(topic).prefix);
      return query.reads_kept() && (number > query.kept_through || !list.keeps(number));
    });
    return texts;
  }

  Prng prng;
  engine::AppliedState state{ClusterId(7)};
  MessageTexts published;

 private:
  std::string encode(const kv::Operation& operation) {
    const Sequence last = std::exchange(sequence_, sequence_.next());
    return kv::encode_command({operation, SessionId(1), sequence_, last});
  }

  void append(const std::vector<std::string>& commands) {
    std::string ops;
    for (const std::string& each : commands) append_sized(ops, each);
    const ledger::Proposal proposal{Timestamp(1000 * (blocks_.size() + 1)), Round(1), NodeId(1)};
    blocks_.push_back(
        chain_.extend(SharedBytes(ops), {commands.begin(), commands.end()}, proposal, 0, 0));
    const auto applied = state.apply_block(blocks_.back());
    for (const kv::CommandResult& result : applied->results) EXPECT_EQ(result.code, ErrorCode::ok);
    EXPECT_TRUE(store_->add(applied->record).ok());
    if (prng.chance(1, 10)) std::ignore = store_->save();
  }

  sim::SimulatedDisk disk_;
  std::optional<Store> store_;
  ledger::Chain chain_{ClusterId(7)};
  std::vector<ledger::Block> blocks_;
  Sequence sequence_;
};

void publish_and_purge(MessageLedger& ledger, int blocks) {
  while (blocks-- > 0) {
    ledger.publish();
    const std::uint64_t first = ledger.prng.between(1, ledger.state.store().revision().value());
    if (ledger.prng.chance(1, 20)) ledger.purge("a", first, first + ledger.prng.below(20));
    if (ledger.prng.chance(1, 4)) ledger.run(kv::Put{"a/key", "no message"});
  }
}

kv::MessageQuery draw_query(MessageLedger& ledger) {
  Prng& prng = ledger.prng;
  const std::uint64_t newest = ledger.state.store().revision().value();
  kv::MessageQuery query{.topic = "a", .is_prefix = prng.chance(1, 2)};
  query.after = Revision(newest - 1 - prng.below(prng.chance(1, 2) ? newest : 30));
  if (prng.chance(1, 2)) query.count_max = static_cast<std::uint32_t>(prng.between(1, 40));
  if (prng.chance(2, 3)) return query;
  query.kept_through = Revision(prng.between(query.after.value() + 1, newest));
  if (query.is_prefix || prng.chance(1, 2)) return query;
  for (Revision first = query.after.next(); first.plus(3) <= query.kept_through;
       first = first.plus(prng.between(4, 60))) {
    query.only.push_back({first, first.plus(prng.below(4))});
  }
  return query;
}

TEST(Messages, ComeOnceAndInOrderFromEachSourceThatClaimsThem) {
  std::map<Source, int> answers;
  for (std::uint64_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    MessageLedger ledger(seed);
    ledger.state.keep_recent_changes(seed % 2 == 0 ? 20'000 : 20'000'000);
    publish_and_purge(ledger, 20);
    ledger.upgrade();
    publish_and_purge(ledger, 80);
    for (int round = 0; round < 40; ++round) {
      const kv::MessageQuery query = draw_query(ledger);
      for (const Source source : {Source::lists, Source::memory, Source::history}) {
        if (query.reads_kept() && source != Source::lists) continue;
        const std::optional<MessageTexts> texts = ledger.read_all(query, source);
        EXPECT_TRUE(texts || !query.reads_kept());
        if (!texts) continue;
        ++answers[source];
        EXPECT_EQ(*texts, ledger.expected(query));
      }
    }
  }
  for (const Source source : {Source::lists, Source::memory, Source::history})
    EXPECT_GT(answers[source], 50);
}

TEST(Messages, AreNotMadeUpByKeysThatAUserPutBeforeVersion6) {
  MessageLedger ledger(1);
  ledger.publish();
  const kv::TopicKeys topic("a");
  const Revision next = ledger.state.store().revision().next();
  const Height height = ledger.state.height();
  // The first run is that of an earlier block, and the second names this very put.
  const kv::Run forged[] = {{next, 1, {height}}, {next.next(), 1, {height.plus(2)}}};
  for (const kv::Run& run : forged)
    ledger.run(kv::Put{kv::published_key_of(topic.prefix), kv::encode_published({&run, 1})});
  ledger.run(kv::Put{kv::with_number(topic.message_prefix(), next.plus(1000)), "of the future"});
  ledger.publish();
  const kv::MessageQuery query{.topic = "a"};
  EXPECT_EQ(ledger.read_all(query, Source::history), ledger.expected(query));
}

TEST(Messages, ComeInBoundedPagesThatEndWithABlock) {
  MessageLedger ledger(1);
  ledger.upgrade();
  std::vector<Revision> ends_of_blocks;
  for (int i = 0; i < 20; ++i) {
    ledger.publish(30'000);
    ends_of_blocks.push_back(ledger.state.store().revision());
  }
  kv::MessageQuery query{.is_prefix = true};
  for (const Source source : {Source::memory, Source::history, Source::lists}) {
    if (source == Source::lists) query.kept_through = kv::kNumberMax;
    const SharedBytes page = ledger.page(query, source).value_or(SharedBytes());
    EXPECT_GT(page.size(), 700'000U);
    EXPECT_LT(page.size(), 1'400'000U);
    EXPECT_EQ(std::ranges::count(ends_of_blocks, kv::decode_message_page(page.view())->through), 1);
  }
}

TEST(Messages, AreRefusedWithARetryableCodeUntilTheUpgradeIsDone) {
  MessageLedger ledger(1);
  ledger.publish();
  const kv::MessageQuery query{.topic = "a"};
  EXPECT_EQ(kv::check_readable(ledger.state.store(), query).error().code, ErrorCode::overloaded);
  ledger.upgrade();
  EXPECT_TRUE(kv::check_readable(ledger.state.store(), query).ok());
}

}  // namespace
}  // namespace paxledger::history

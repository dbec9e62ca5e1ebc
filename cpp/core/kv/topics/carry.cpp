#include "core/kv/topics/carry.hpp"

#include "core/kv/commands/command.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics/finished.hpp"
#include "core/kv/topics/run_writer.hpp"

namespace paxledger::kv {
namespace {

void append_carried(std::string& out, const CarriedRun& run, std::string_view values) {
  if (run.count == 0) return;
  for (const std::uint64_t number :
       {run.first.value(), 2 * std::uint64_t{run.count} + (run.is_large ? 1 : 0), run.time_ms,
        run.ttl_ms, run.from.height.value(), std::uint64_t{run.from.command},
        std::uint64_t{run.from.index}}) {
    append_varint(out, number);
  }
  append_varint_sized(out, values);
}

CarriedRun read_carried(ByteReader& in) {
  const Revision first(in.varint());
  const std::uint64_t size = in.varint();
  if (size < 2 || size / 2 > kBatchMessagesMax) in.fail();
  return {first,
          static_cast<std::uint32_t>(size / 2),
          size % 2 == 1,
          in.varint(),
          in.varint(),
          {Height(in.varint()), static_cast<std::uint32_t>(in.varint()),
           static_cast<std::uint32_t>(in.varint())},
          in.varint_sized()};
}

bool continues(const CarriedRun& run, const CarriedRun& next) {
  Location expected = run.from;
  if (expected.height != Height(0)) expected.index += run.count;
  return run.count > 0 && !run.is_large && !next.is_large &&
         next.first == run.first.plus(run.count) && next.time_ms == run.time_ms &&
         next.ttl_ms == run.ttl_ms && next.from == expected;
}

}  // namespace

// --- the body -----------------------------------------------------------------------------------

bool CarriedRunWriter::has_room(std::size_t value_bytes, std::size_t bytes_goal) const {
  constexpr std::size_t kHeadsBytesMax = 128;  // of the open run, and of another one
  const std::size_t bytes = closed_.size() + open_values_.size() + value_bytes + kHeadsBytesMax;
  return count_ == 0 ||
         (count_ < kBatchMessagesMax && bytes <= std::min(bytes_goal, kValueBytesMax));
}

void CarriedRunWriter::add(const CarriedRun& about, std::string_view value) {
  if (!continues(open_, about)) {
    append_carried(closed_, open_, open_values_);
    open_ = about;
    open_.count = 0;
    open_values_.clear();
  }
  ++open_.count;
  ++count_;
  append_varint_sized(open_values_, value);
}

std::string CarriedRunWriter::encode() const {
  std::string body = closed_;
  append_carried(body, open_, open_values_);
  return body;
}

std::vector<CarriedRun> carried_runs_in(std::string_view body) {
  std::vector<CarriedRun> runs;
  for (ByteReader in(body); !in.empty();) {
    const CarriedRun run = read_carried(in);
    if (!in.failed()) runs.push_back(run);
  }
  return runs;
}

bool are_carried_runs(std::string_view body) {
  Revision last;
  std::size_t count = 0;
  ByteReader in(body);
  while (!in.empty()) {
    const CarriedRun run = read_carried(in);
    count += run.count;
    if (in.failed() || count > kBatchMessagesMax || run.first <= last ||
        run.first > Revision(kNumberMax.value() - kBatchMessagesMax) ||
        run.ttl_ms > kLeaseMillisecondsMax + 1 || (run.is_large && run.count > 1)) {
      return false;
    }
    last = run.first.plus(run.count - 1);
    ByteReader values(run.values);
    for (std::uint32_t i = 0; i < run.count; ++i) {
      if (values.varint_sized().size() > kStoredMessageBytesMax) return false;
    }
    if (values.failed() || !values.empty()) return false;
  }
  return true;
}

std::string carried_text(std::string_view body) {
  std::uint64_t count = 0;
  for (const CarriedRun& run : carried_runs_in(body)) count += run.count;
  return std::to_string(count) + (count == 1 ? " message" : " messages");
}

std::vector<Fields> carried_fields(std::string_view body) {
  std::vector<Fields> messages;
  for (const CarriedRun& run : carried_runs_in(body)) {
    ByteReader values(run.values);
    for (std::uint32_t i = 0; i < run.count; ++i) {
      Fields& message = messages.emplace_back(
          Fields{{"message", run.first.value() + i}, {"value", values.varint_sized()}});
      if (run.is_large) message.emplace_back("large", true);
      if (run.from.height != Height(0)) message.emplace_back("height", run.from.height.value());
    }
  }
  return messages;
}

void for_each_carried(const WriteTransaction& writes, std::string_view body,
                      const std::function<void(const CarriedRun&, const Run&)>& visit) {
  std::uint32_t index = 0;
  for (const CarriedRun& each : carried_runs_in(body)) {
    visit(each, {each.first, each.count, writes.location(index), each.values.size(), each.time_ms,
                 each.is_large});
    index += each.count;
  }
}

// --- Carry --------------------------------------------------------------------------------------

std::string_view Carry::validate() const {
  return is_run_list(prefix) && are_carried_runs(body) ? "" : "expected a topic and its messages";
}

std::string Carry::text(const TextContext& context) const {
  return "carry " + carried_text(body) + " of " + subject(context);
}

Fields Carry::fields() const {
  return with_subject({{"messages", carried_fields(body)}});
}

CommandResult Carry::run(WriteTransaction& writes) const {
  RunListWriter writer(writes, prefix);
  for_each_carried(writes, body, [&writer](const CarriedRun& carried, const Run& here) {
    Run before = here;
    before.at = carried.from;
    for (const Run& kept : writer.list().runs_in(here.numbers(), here.count)) {
      const bool is_there =
          kept.at == before.slice(kept.numbers()).at && kept.is_large == here.is_large;
      if (is_there) writer.put(here.slice(kept.numbers()));
    }
  });
  return {};
}

// --- DropFinished -------------------------------------------------------------------------------

SharedBytes DropFinished::command_for(const TopicKeys& topic, NumberRange range) {
  std::string body;
  append_le(body, range.first.value());
  append_le(body, range.last.value());
  return leader_command(DropFinished{{topic.prefix, body}});
}

NumberRange DropFinished::range() const {
  ByteReader in(body);
  return {in.id<Revision>(), in.id<Revision>()};
}

std::string_view DropFinished::validate() const {
  return is_of_topic() && body.size() == sizeof(NumberRange) ? ""
                                                             : "expected a topic and two numbers";
}

std::string DropFinished::text(const TextContext& context) const {
  return "drop the finished messages of " + subject(context) + " up to " +
         std::to_string(range().last.value());
}

Fields DropFinished::fields() const {
  return with_subject({{"first", range().first.value()}, {"last", range().last.value()}});
}

CommandResult DropFinished::run(WriteTransaction& writes) const {
  RunWriter topic(writes, topic_of(prefix));
  writes.begin_computed();
  // With the end of its range, the leader decides whether the received messages go too.
  const FinishedMessages finished =
      find_finished(writes.tree(), topic.keys(), range(), SubscriberMark::received);
  for (const NumberRange each : finished.ranges) topic.drop(each);
  writes.finish();
  return {};
}

// --- RestoreMessages ----------------------------------------------------------------------------

std::string_view RestoreMessages::validate() const {
  return is_run_list(prefix) && are_carried_runs(body) ? "" : "expected a topic and its messages";
}

std::string RestoreMessages::text(const TextContext& context) const {
  return "restore " + carried_text(body) + " of " + subject(context);
}

Fields RestoreMessages::fields() const {
  return with_subject(
      {{"messages", carried_fields(body)}, {"dropped_through", dropped_through.value()}});
}

Cost RestoreMessages::cost(const Leases* /*leases*/) const {
  constexpr std::uint64_t kBytesPerRun = 16;
  const std::uint64_t runs = carried_runs_in(body).size();
  return {2 * Tree::memory_of({prefix, prefix}) + kBytesPerRun * runs, 4 * (runs + 1)};
}

CommandResult RestoreMessages::run(WriteTransaction& writes) const {
  const std::vector<CarriedRun> runs = carried_runs_in(body);
  const Revision newest =
      runs.empty() ? Revision(0) : runs.back().first.plus(runs.back().count - 1);
  if (std::max(newest, dropped_through) > writes.began_at())
    return {ErrorCode::compare_failed, writes.revision(), {}};
  RunWriter topic(writes, topic_of(prefix));
  if (const auto refusal = topic.check(1)) return CommandResult::of(*refusal);

  writes.begin_computed();
  RunListWriter list(writes, prefix);
  RunSummary history = list.list().summary();
  history.dropped_through = std::max(history.dropped_through, dropped_through);
  list.set_history(history);
  const std::string key = published_key_of(prefix);
  if (!writes.find(key)) writes.put(key, kNothingPublished);
  for_each_carried(writes, body, [&](const CarriedRun& carried, const Run& run) {
    if (is_of_topic()) {
      topic.adopt_run(run, carried.ttl_ms);
    } else {
      list.put(run);
    }
  });
  topic.finish(false);
  return {ErrorCode::ok, writes.revision(), {}};
}

}  // namespace paxledger::kv

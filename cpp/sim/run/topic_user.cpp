#include "sim/run/topic_user.hpp"

#include <algorithm>
#include <array>

#include "core/kv/topics/large_messages.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::sim {
namespace {

constexpr std::string_view kChangingTopic = "work/changing";
constexpr std::string_view kLastingTopic = "work/lasting";
constexpr std::uint64_t kUserDelayMs = 150;

}  // namespace

void TopicUser::wake(World& world, bool finishing) {
  if (is_done_ || world.is_open(request_) || (!finishing && sent_ >= work_.topic_commands)) return;
  const NodeId node = world.nodes()[prng_.below(world.nodes().size())];
  if (!world.running(node)) return;
  form_ = TopicCommands(world.history().version());
  cleans_up_ = finishing;
  if (session_ == SessionId(0)) {
    command_ = kv::encode_command(
        {kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(prng_.next() | 1)});
  } else {
    sequence_ = sequence_.next();
    command_ = finishing ? clean_up() : draw_command(world.history());
  }
  request_ = world.next_request();  // the answer may come within the call
  const Duration timeout = work_.travel_time + std::chrono::milliseconds(300);
  (void)world.propose(node, *kv::parse_command(command_), timeout);
}

bool TopicUser::answered(const Answered& answered) {
  if (answered.request.key != request_) return false;
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  if (result.code == ErrorCode::session_expired) session_ = {};
  if (result.code == ErrorCode::ok) learn(*kv::parse_command(command_), result);
  return true;
}

void TopicUser::learn(const kv::Command& command, const kv::CommandResult& result) {
  const auto remember = [&](std::string_view group) {
    for (const kv::Take::Given& each : form_.taken(result).given)
      batches_.push_back({std::string(group), each.numbers, result.revision, lease_});
  };
  if (command.as<kv::OpenSession>() != nullptr) {
    session_ = kv::decode_session_id(result.value.view());
    sequence_ = {};
    return;
  }
  ++sent_;
  is_done_ = cleans_up_;  // The session now refuses a late copy of any earlier command.
  if (command.as<kv::GrantLease>() != nullptr)
    lease_ = kv::decode_lease_ids(result.value.view()).at(0);
  if (const auto* const runs = command.as<kv::Take>()) remember(runs->prefix);
  if (const auto* const keys = command.as<kv::TakeKeys>()) remember(keys->prefix);
}

std::string TopicUser::encode(const kv::Operation& operation) const {
  return kv::encode_command({operation, session_, sequence_, Sequence(sequence_.value() - 1)});
}

// --- what it does next --------------------------------------------------------------------------

std::string TopicUser::draw_command(const AgreedHistory& history) {
  constexpr std::size_t kKeysMax = 60;  // The model is slow with many keys.
  const Model& model = history.model();
  const kv::TopicKeys topic(prng_.chance(1, 2) ? kChangingTopic : kLastingTopic);
  const kv::GroupKeys group(topic, prng_.chance(3, 4) ? "a" : "b");
  const std::uint64_t number = model.revision() - prng_.between(0, model.revision()) / 2;
  const bool is_crowded =
      history.store().tree().totals(kv::KeyRange::of_prefix(topic.prefix)).keys > kKeysMax;
  const std::uint64_t choice = prng_.below(24);
  if (choice < 4 && !is_crowded) return publish(topic);
  if (choice < 6 && !is_crowded && form_.has_runs()) return publish_large(topic, model);
  if (choice < 12 || (choice < 19 && batches_.empty())) return take(group, model);
  if (choice < 14 && form_.has_runs()) return acknowledge(topic);
  if (choice < 19) return settle();
  if (choice < 21) return edit_topic(number);
  return choice < 23 ? edit_group(group, number) : edit_readers(topic, number);
}

std::string TopicUser::draw_value() {
  return "m" + std::to_string(++values_) + std::string(prng_.below(20), '.');
}

// Some commands mix both topics, and some are those of a ZeroMQ front of 0.6.0.
std::string TopicUser::publish(const kv::TopicKeys& topic) {
  const std::array<std::string, 2> lists{topic.prefix, kv::TopicKeys(kChangingTopic).prefix};
  const bool is_plain = prng_.chance(2, 3);
  std::vector<std::string> values(prng_.between(1, form_.has_runs() ? 9 : 4));
  std::vector<kv::Publication> messages;
  for (std::string& value : values) {
    value = draw_value();
    kv::Publication& message = messages.emplace_back(lists[is_plain ? 0 : prng_.below(2)], value);
    if (is_plain) continue;
    if (prng_.chance(1, 4)) message.delay_ms = kUserDelayMs;
    if (prng_.chance(1, 4)) message = {message.topic, value, message.delay_ms, "id", kUserDelayMs};
  }
  const TopicCommands form = prng_.chance(1, 8) ? TopicCommands(kVersionMin) : form_;
  return encode(form.publish(form.encode(messages)));
}

// It uploads parts, or publishes those that wait as one message.
std::string TopicUser::publish_large(const kv::TopicKeys& topic, const Model& model) {
  const std::string uploads = topic.upload_prefix();
  kv::Manifest manifest{.size = prng_.between(1, 100)};
  for (auto each = model.state().lower_bound(uploads);
       each != model.state().end() && each->first.starts_with(uploads); ++each) {
    manifest.parts.push_back(kv::number_in(each->first));
  }
  if (!manifest.parts.empty() && prng_.chance(1, 6))  // It abandons a part.
    return encode(kv::Remove{kv::with_number(uploads, manifest.parts.front())});
  kv::AppendWriter writer;
  if (manifest.parts.empty() || prng_.chance(1, 5)) {
    for (std::uint64_t left = prng_.between(1, 3); left > 0; --left)
      writer.add({topic.parts_prefix(), draw_value()});
  } else {
    writer.add({.topic = topic.prefix, .value = manifest.encode(), .is_large = true});
    if (prng_.chance(1, 3)) writer.add({topic.prefix, draw_value()});
  }
  return encode(kv::Append{writer.encode()});
}

std::string TopicUser::take(const kv::GroupKeys& group, const Model& model) {
  if (!model.leases().contains(lease_.value()))
    return encode(kv::GrantLease(prng_.between(200, 900)));
  const kv::Take::Request request{.lease = lease_,
                                  .count = static_cast<std::uint32_t>(prng_.between(1, 12)),
                                  .attempts_max = static_cast<std::uint32_t>(prng_.below(3))};
  return encode(form_.take(group.prefix, request.encode()));
}

const TopicUser::Batch& TopicUser::draw_batch() {
  const std::size_t recent = std::min<std::size_t>(batches_.size(), prng_.chance(3, 4) ? 2 : 10);
  return batches_[batches_.size() - 1 - prng_.below(recent)];
}

kv::Settlement TopicUser::draw_part_of(const Batch& batch) {
  const std::uint64_t size = batch.numbers.size();
  const bool is_whole = prng_.chance(1, 2);
  const std::uint64_t skipped = is_whole ? 0 : prng_.below(size);
  const std::uint64_t further = is_whole ? size - 1 : prng_.below(size - skipped);
  return {.message = batch.numbers.first.plus(skipped),
          .token = batch.token,
          .lease = batch.lease,
          .further = static_cast<std::uint32_t>(further)};
}

// The parts may overlap, and may have been settled before.
std::string TopicUser::settle() {
  using Verdict = kv::Settlement::Verdict;
  const Batch& first = draw_batch();
  const bool settles_take = prng_.chance(1, 2);
  std::string list;
  for (const Batch& batch : batches_) {
    if (settles_take ? batch.token != first.token : &batch != &first) continue;
    for (std::uint64_t left = prng_.between(1, 2); left > 0; --left) {
      kv::Settlement part = draw_part_of(batch);
      if (prng_.chance(1, 3)) part.verdict = static_cast<Verdict>(prng_.between(2, 5));
      if (prng_.chance(1, 2)) part.delay_ms = kUserDelayMs;
      part.error = R"("no")";
      part.append_to(list);
    }
  }
  return encode(kv::Settle{{first.group, list}, prng_.chance(1, 8) ? first.lease : kNoLease});
}

// A stage of a pipeline: it acknowledges, writes a key, and publishes.
std::string TopicUser::acknowledge(const kv::TopicKeys& topic) {
  const Batch& batch = draw_batch();
  kv::AppendWriter writer;
  writer.acknowledge(batch.group, draw_part_of(batch));
  if (prng_.chance(1, 2)) writer.add({topic.prefix, draw_value()});
  if (prng_.chance(1, 3)) return encode(kv::Append{writer.encode()});
  kv::TransactionWriter transaction;
  const recipes::Claim absent{"work/absent", Revision(1)};
  if (prng_.chance(1, 4)) transaction.when(absent.guard());
  transaction.then({kv::Step::Kind::put, {"work/stage"}, draw_value()});
  return encode(kv::Append{writer.encode(transaction.encode())});
}

std::string TopicUser::edit_group(const kv::GroupKeys& group, std::uint64_t number) {
  using enum kv::EditTopic::Action;
  const std::array<kv::EditTopic::Edit, 6> edits{{{add_group},
                                                  {add_group, number},
                                                  {rewind, number},
                                                  {retry_dead, number, UINT64_MAX},
                                                  {drop_dead, 0, number},
                                                  {delete_group}}};
  const std::size_t count = edits.size() - (kv::group_of(group.prefix) == "a" ? 1 : 0);
  return encode(kv::EditTopic{{group.prefix, edits[prng_.below(count)].encode()}});
}

std::string TopicUser::edit_topic(std::uint64_t number) {
  using enum kv::EditTopic::Action;
  const kv::TopicKeys topic(kChangingTopic);
  const std::uint64_t count = prng_.between(1, 10);
  const std::uint64_t age_ms = prng_.between(100, 600);
  const std::array<kv::EditTopic::Edit, 8> edits{{{retain, count},
                                                  {retain, 0, age_ms},
                                                  {retain, count, age_ms},
                                                  {retain_until_acked},
                                                  {retain_until_acked, count},
                                                  {purge, 0, UINT64_MAX},
                                                  {purge, number / 2, number},
                                                  {form_.has_runs() ? retain_default : retain}}};
  if (prng_.chance(5, 6))
    return encode(kv::EditTopic{{topic.prefix, edits[prng_.below(edits.size())].encode()}});
  const kv::KeyRange keys = kv::KeyRange::of_prefix(topic.prefix);
  kv::TransactionWriter deletion;
  deletion.then({kv::Step::Kind::remove, kv::Keys::of(keys)});
  return encode(kv::Transaction{deletion.encode()});
}

// It stores the place of a named subscriber, deletes that, or does what a ZeroMQ front does.
std::string TopicUser::edit_readers(const kv::TopicKeys& topic, std::uint64_t number) {
  const std::string subscriber = topic.subscribers_prefix() + "s";
  if (prng_.chance(1, 4)) return encode(kv::Put{topic.transient_key(), "true"});
  if (prng_.chance(1, 3)) return encode(kv::Remove{subscriber});
  const std::string place = kv::GroupKeys::cursor_value(Revision(number));
  return encode(kv::Put{subscriber, R"({"after":)" + place + "}"});
}

std::string TopicUser::clean_up() const {
  kv::TransactionWriter writer;
  for (const std::string_view name : {kChangingTopic, kLastingTopic}) {
    writer.then({kv::Step::Kind::remove, {kv::GroupKeys(kv::TopicKeys(name), "b").deleted_key()}});
  }
  return encode(kv::Transaction{writer.encode()});
}

}  // namespace paxledger::sim

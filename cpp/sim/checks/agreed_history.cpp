#include "sim/checks/agreed_history.hpp"

#include <algorithm>

#include "core/engine/membership/membership_change.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/commands/compaction.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "sim/checks/model_topics.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

// The commands with which a leader changes keys. They have no session.
bool is_upkeep_of_keys(const kv::Command& command) {
  return command.as<kv::ExpireLeases>() != nullptr || command.as<kv::TendTopic>() != nullptr ||
         command.as<kv::DropFinished>() != nullptr || command.as<kv::ConvertTopic>() != nullptr;
}

}  // namespace

std::string AgreedHistory::append(const ledger::Block& block) {
  blocks_.push_back(block);
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  if (!commands) return "exactly-once: the ops of a decided block cannot be split";
  std::string complaint;
  store_.advance_time(
      clock_.advance(block.header.proposal, version() > kFirstVersion, block.header.op_count),
      block.header.height, block.header.proposal.timestamp);
  model_.set_time(clock_.now().value());
  for (std::uint32_t position = 0; position < commands->size(); ++position) {
    const std::string_view bytes = (*commands)[position];
    const auto command = kv::parse_command(bytes);
    if (!command) continue;
    std::string wrong = apply(bytes, *command, {block.header.height, position});
    if (complaint.empty()) complaint = std::move(wrong);
  }
  follow_marks();
  if (complaint.empty() && store_.runs().pin() != messages_.pin())
    return "messages: the pin is not the lowest block that has a kept message";
  return complaint;
}

std::string AgreedHistory::apply(std::string_view bytes, const kv::Command& command,
                                 kv::Location at) {
  if (auto next = engine::apply_change(epochs_.back().membership.epoch(), command)) {
    epochs_.push_back({std::move(*next), at.height});
    clock_.begin_epoch();
  }
  if (command.as<kv::Prune>() != nullptr) last_prune_ = at.height;
  const Revision before = store_.revision();
  const kv::Effect effect = store_.apply(command, at.command);
  const std::size_t known = model_.changes().size();
  std::string differs = compare(bytes, command, effect);
  const auto changes = std::span(model_.changes()).subspan(known);
  for (const auto& [key, item, revision, previous, expired, order, time] : changes) {
    versions_[key].push_back(
        {at.height, item ? std::optional(item->value) : std::nullopt, Revision(revision)});
  }
  const bool had_effect = store_.revision() != before || !effect.changes.empty();
  differs += keep_outcome(command, {effect.result, at.height, store_.revision(), had_effect});
  if (!differs.empty()) return "exactly-once: " + describe_command(bytes) + " " + differs;

  const std::string wrong = messages_.follow(
      {command, effect, changes, before, at, clock_.now().value(), store_, model_.state()});
  return wrong.empty() ? "" : wrong + ", in " + describe_command(bytes);
}

std::string AgreedHistory::keep_outcome(const kv::Command& command, const Outcome& outcome) {
  auto& outcomes = outcomes_[{command.session, command.sequence}];
  const bool every_copy_runs = kv::only_reads(command.operation) ||
                               command.as<kv::OpenSession>() != nullptr ||
                               is_upkeep_of_keys(command);
  if (outcomes.empty() || every_copy_runs) {
    outcomes.push_back(outcome);
  } else if (outcome.had_effect && outcomes.front().had_effect) {
    return "took effect twice: at heights " + std::to_string(outcomes.front().height.value()) +
           " and " + std::to_string(outcome.height.value());
  } else if (outcome.had_effect) {
    outcomes.front() = outcome;
  }
  return {};
}

void AgreedHistory::follow_marks() {
  Model::State items;
  for (const std::string_view key : {kv::kVersionKey, kv::kOriginKey, kv::kCompactionPrefix}) {
    if (const auto entry = store_.find(key)) items[std::string(key)].value = entry->value;
  }
  if (items != marks_.back().items) marks_.push_back({store_.revision(), std::move(items)});
}

bool AgreedHistory::has_leases() const {
  return std::ranges::any_of(model_.leases(), [](const auto& each) {
    return !each.second.is_of_one_key || each.second.ttl_us != 1000 * kv::kUploadMs;
  });
}

bool AgreedHistory::explains_view(std::string_view transaction, Revision revision,
                                  std::string_view results) const {
  if (revision.value() > model_.revision()) return false;
  for (std::size_t i = 0; i < marks_.size() && marks_[i].since <= revision; ++i) {
    const bool was_replaced = i + 1 < marks_.size() && marks_[i + 1].since < revision;
    if (!was_replaced && results == model_.view(transaction, revision.value(), marks_[i].items))
      return true;
  }
  return false;
}

std::string AgreedHistory::compare(std::string_view bytes, const kv::Command& command,
                                   const kv::Effect& effect) {
  const auto& [code, revision, value, reason] = effect.result;
  const kv::Sender sender = kv::sender_of(command.operation);
  // A prune drops the values of the results that were kept before it. The model keeps them.
  const Outcome* first = outcome(command.session, command.sequence);
  const bool is_forgotten = effect.repeated && code == ErrorCode::pruned && first != nullptr &&
                            first->height <= last_prune_;
  const bool is_refused = code == ErrorCode::session_expired || code == ErrorCode::overloaded ||
                          (effect.repeated && code == ErrorCode::bad_request) ||
                          kv::need_of(command.operation).version > store_.version();
  const bool is_modelled = sender == kv::Sender::writer || sender == kv::Sender::administrator ||
                           command.as<kv::RaiseIds>() != nullptr || is_upkeep_of_keys(command);
  if (is_modelled && !is_refused && !is_forgotten) {
    Model::Answer answer = run_or_adopt(model_, bytes, effect, store_);
    if (code != answer.code || revision.value() != answer.revision ||
        (code == ErrorCode::ok && value.view() != answer.value)) {
      return "has another result in the model";
    }
    kv::for_each_access(command.operation, [&answer](const kv::KeyAccess& access) {
      const kv::KeyRange checked = access.keys().range();
      std::erase_if(answer.touched,
                    [&checked](const std::string& key) { return checked.contains(key); });
    });
    if (!answer.touched.empty())
      return "touches " + *answer.touched.begin() + ", which no access check sees";
  }
  if (store_.leases().size() != model_.leases().size()) return "leaves other leases in the model";
  return store_.revision().value() == model_.revision() ? ""
                                                        : "leaves another revision in the model";
}

const AgreedHistory::Outcome* AgreedHistory::outcome(SessionId session, Sequence sequence) const {
  const auto found = outcomes_.find({session, sequence});
  return found == outcomes_.end() ? nullptr : &found->second.front();
}

const AgreedHistory::Outcome* AgreedHistory::outcome(SessionId session, Sequence sequence,
                                                     const kv::CommandResult& result) const {
  const auto found = outcomes_.find({session, sequence});
  if (found == outcomes_.end()) return nullptr;
  // After a prune, a kept refusal has its code, but no longer the value with its reason.
  const bool is_bare = result.code != ErrorCode::ok && result.value.empty();
  const auto copy = std::ranges::find_if(found->second, [&](const Outcome& outcome) {
    if (is_bare && outcome.height <= last_prune_) {
      return outcome.result.code == result.code && outcome.result.revision == result.revision;
    }
    return outcome.result == result;
  });
  return copy == found->second.end() ? nullptr : &*copy;
}

KeyVersion AgreedHistory::at(const std::string& key, Height height) const {
  const auto found = versions_.find(key);
  if (found == versions_.end()) return {};
  const KeyVersions& versions = found->second;
  const auto after =
      std::partition_point(versions.begin(), versions.end(),
                           [&](const KeyVersion& version) { return version.height <= height; });
  return after == versions.begin() ? KeyVersion{} : *std::prev(after);
}

}  // namespace paxledger::sim

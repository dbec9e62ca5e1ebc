#include "operations/backup/restore/message_writes.hpp"

#include <utility>

#include "base/try.hpp"

namespace paxledger::backup {
namespace {

constexpr std::size_t kCommandBytesGoal = std::size_t{512} << 10;
constexpr std::size_t kCollectedBytesMax = std::size_t{16} << 20;
constexpr std::size_t kSentBytesMax = std::size_t{8} << 20;
constexpr std::size_t kSentCommandsMax = 256;
constexpr std::size_t kMessageHeadBytes = 16;  // about what a command adds to a lone message

}  // namespace

Result<void> MessageWrites::open_list(std::string_view list, Revision dropped_through) {
  return send({std::string(list), {}, dropped_through});
}

Result<void> MessageWrites::add(std::string_view list, const kv::CarriedRun& about,
                                std::string_view value) {
  auto found = collected_.find(list);
  if (found == collected_.end()) found = collected_.emplace(list, Collected()).first;
  Collected& collected = found->second;
  // A carry has moved old messages behind newer ones.
  if (about.first <= collected.last || !collected.runs.has_room(value.size(), kCommandBytesGoal))
    RETURN_IF_ERROR(send_collected(found->first, collected));
  collected.runs.add(about, value);
  collected.last = about.first;
  collected.bytes += kMessageHeadBytes + value.size();
  collected_bytes_ += kMessageHeadBytes + value.size();
  return collected_bytes_ > kCollectedBytesMax ? send_all_collected() : Result<void>();
}

Result<void> MessageWrites::finish() {
  RETURN_IF_ERROR(send_all_collected());
  while (!sent_.empty()) RETURN_IF_ERROR(wait_for_oldest());
  return {};
}

Result<void> MessageWrites::send_collected(const std::string& list, Collected& collected) {
  const Collected whole = std::exchange(collected, {});
  collected_bytes_ -= whole.bytes;
  return whole.runs.count() == 0 ? Result<void>() : send({list, whole.runs.encode()});
}

Result<void> MessageWrites::send_all_collected() {
  for (auto& [list, collected] : collected_) RETURN_IF_ERROR(send_collected(list, collected));
  collected_.clear();
  return {};
}

Result<void> MessageWrites::send(Sent command) {
  sent_bytes_ += command.body.size();
  execute(sent_.emplace_back(std::move(command)));
  while (sent_.size() > kSentCommandsMax || sent_bytes_ > kSentBytesMax)
    RETURN_IF_ERROR(wait_for_oldest());
  return {};
}

void MessageWrites::execute(Sent& command) {
  const kv::RestoreMessages restore{{command.list, command.body}, command.dropped_through};
  command.outcome = client_.execute(restore, {.deadline = std::chrono::minutes(1)});
}

Result<void> MessageWrites::wait_for_oldest() {
  Sent& oldest = sent_.front();
  client::Outcome outcome = oldest.outcome.get();
  // The commands before it in its block have used up the work of that block.
  while (outcome.reason == Reason::block_read_too_much) {
    execute(oldest);
    outcome = oldest.outcome.get();
  }
  sent_bytes_ -= oldest.body.size();
  sent_.pop_front();
  if (!outcome.ok()) return outcome.error();
  newest_ = std::max(newest_, outcome.revision);
  return {};
}

}  // namespace paxledger::backup

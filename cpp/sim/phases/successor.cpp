#include "sim/phases/successor.hpp"

#include <map>
#include <set>

#include "core/kv/commands/origin.hpp"

namespace paxledger::sim {

void Simulation::Successor::run() {
  const bool is_adopted = old_.plan_.profile.programs.count > 0;
  const bool is_restored = !is_adopted && prng().chance(2, 3);
  add_client();
  // The list of messages knows only what is kept now.
  const bool has_messages = is_restored && !messages_.all().empty();
  if (is_restored) restore(has_messages ? model_.revision() : prng().below(model_.revision() + 1));
  if (is_adopted) adopt();
  for (int i = 0; i < 3; ++i) add_client();
  if (prng().chance(1, 2)) crash_all();
  for (const auto& [prefix, group] : messages_.groups()) {
    if (has_messages && group.exists()) continue_group(prefix, group);
  }
  use_old_sessions();
  use_old_leases();
  if (is_restored && model_.revision() > 0)
    use_old_revision(Revision(prng().between(1, model_.revision())));
  old_.restored_messages_ = world().history().messages().counts().restored;
  report_to(old_);
}

void Simulation::Successor::add_client() {
  open_session();
  expect(ErrorCode::ok, "a new lease", in_session(kv::GrantLease(kv::kLeaseMillisecondsMax)));
}

void Simulation::Successor::restore(std::uint64_t backup) {
  const Revision first = kv::Origin().of_successor(Revision(backup), {});
  expect(ErrorCode::ok, "the restore", in_session(kv::RaiseRevision{first}));
  for (const auto& [key, item] : model_.state_at(backup)) {
    if (item.lease != 0 || kv::is_reserved_for_messages(key)) continue;
    expect(ErrorCode::ok, "the restore", in_session(kv::Put{key, item.value}));
  }
  for (const auto& [list, numbers] : messages_.lists()) restore_messages(list, numbers);
}

void Simulation::Successor::restore_messages(const std::string& list,
                                             const MessageList::Numbers& numbers) {
  const std::size_t bytes_goal = prng().between(200, 2000);
  for (auto next = numbers.begin(); next != numbers.end();) {
    kv::CarriedRunWriter runs;
    for (; next != numbers.end(); ++next) {
      const MessageList::Message& message = messages_.all().at(*next);
      if (!runs.has_room(message.value.size(), bytes_goal)) break;
      runs.add({.first = Revision(*next), .is_large = message.is_large}, message.value);
    }
    expect(ErrorCode::ok, "restored messages",
           in_session(kv::RestoreMessages{{list, runs.encode()}}));
  }
}

void Simulation::Successor::continue_group(const std::string& prefix, const GroupModel& before) {
  const kv::CommandResult granted = expect(ErrorCode::ok, "a member's lease",
                                           in_session(kv::GrantLease(kv::kLeaseMillisecondsMax)));
  if (failed()) return;
  const std::string request =
      kv::Take::Request{kv::decode_lease_ids(granted.value.view()).at(0), 1000}.encode();
  for (bool has_more = true; has_more && !failed();) {
    const kv::CommandResult taken =
        expect(ErrorCode::ok, "a take", in_session(kv::Take{{prefix, request}}));
    has_more = kv::Take::Taken::of(taken.value.view()).has_more;
  }
  if (failed()) return;
  const kv::GroupKeys keys = kv::GroupKeys::of(prefix);
  const GroupModel& after = world().history().messages().groups().at(prefix);
  for (const std::uint64_t number : messages_.kept(keys.topic.prefix)) {
    const bool waits =
        !before.has_finished(number) && !before.is_dead(number) &&
        !model_.state().contains(kv::with_number(keys.delayed_prefix(), Revision(number)));
    if (waits != after.is_held(number))
      violated(prefix + " does not continue at message " + std::to_string(number));
  }
}

void Simulation::Successor::adopt() {
  const LeaseId lease(UINT64_MAX - 1);
  std::string leases;
  append_le(leases, lease.value());
  append_le(leases, kv::kLeaseMillisecondsMax);
  expect(ErrorCode::ok, "adopted leases", in_session(kv::AdoptLeases{leases}));

  std::map<std::uint64_t, std::string> entries;  // by revision
  for (const auto& [key, item] : model_.state_at(model_.revision())) {
    // etcd has no topics, which the leader would begin to serve between two of these commands.
    if (key.find("#topic/") != std::string::npos) continue;
    kv::append_entry(entries[item.revision],
                     {key, item.value, Revision(item.created), Revision(item.revision),
                      item.version, prng().chance(1, 3) ? lease : kNoLease});
  }
  std::uint64_t after = 0;
  for (const auto& [revision, encoded] : entries) {
    std::string body;
    append_le(body, std::exchange(after, revision));
    body += encoded;
    const kv::AdoptKeys keys{Revision(revision), body};
    expect(ErrorCode::ok, "adopted keys", in_session(keys));
    if (!prng().chance(1, entries.size())) continue;
    crash_all();
    expect(ErrorCode::compare_failed, "keys that it has adopted already", in_session(keys));
  }
  expect(ErrorCode::ok, "adopted accounts", in_session(kv::ConfigureFronts{{}, Model::kProtected}));
  expect(ErrorCode::ok, "the end of an adopted lease", in_session(kv::RevokeLease(lease)));
}

void Simulation::Successor::use_old_sessions() {
  constexpr std::size_t kTriedMax = 8;
  std::set<SessionId> tried{SessionId(0)};
  for (const Operation& each : old_.clients_.history()) {
    if (tried.size() > kTriedMax || !tried.insert(each.session).second) continue;
    expect(ErrorCode::session_expired, "a write in an old session",
           kv::Command{kv::Put{each.key, "old"}, each.session, each.sequence});
  }
}

void Simulation::Successor::use_old_leases() {
  std::set<std::uint64_t> leases;
  for (const Model::Change& change : model_.changes()) {
    if (change.item && change.item->lease != 0 && leases.size() < 4)
      leases.insert(change.item->lease);
  }
  for (const std::uint64_t lease : leases) {
    expect(ErrorCode::not_found, "the revocation of an old lease",
           in_session(kv::RevokeLease(LeaseId(lease))));
  }
}

void Simulation::Successor::use_old_revision(Revision seen) {
  expect(ErrorCode::pruned, "an old watch", [&](NodeId node) {
    world().poll(node, {{{}, kv::PastPlace{seen.next(), {}}}}, {}, kTimeout);
  });
  const SharedBytes read(kv::TransactionWriter().then({.keys = {"key0"}}).encode());
  expect(ErrorCode::pruned, "a read of an old revision", [&](NodeId node) {
    world().view(node, {read, seen}, kTimeout);
  });
}

}  // namespace paxledger::sim

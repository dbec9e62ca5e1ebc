#include "servers/zeromq/senders/adopted_journals.hpp"

#include <algorithm>

#include "base/logging/log.hpp"

namespace paxledger::zeromq {
namespace {

// Adds the counters to those of the same entry, and returns that, or null if there is none.
EntryReport* add_counters(std::vector<EntryReport>& entries, const EntryReport& counters) {
  const auto found = std::ranges::find_if(entries, [&counters](const EntryReport& entry) {
    return entry.address == counters.address && entry.topic == counters.topic;
  });
  if (found == entries.end()) return nullptr;
  found->stored += counters.stored;
  found->damaged_messages += counters.damaged_messages;
  return &*found;
}

EntryReport& add_or_append(std::vector<EntryReport>& entries, const EntryReport& counters) {
  EntryReport* const found = add_counters(entries, counters);
  return found != nullptr ? *found : entries.emplace_back(counters);
}

}  // namespace

AdoptedJournals::Adopted::Adopted(Services& services, JournalRemains remains)
    : tally(services.loop, EntryReport{.address = remains.entry.address,
                                       .topic = remains.entry.topic,
                                       .state = EntryState::removed}),
      forwarder(services, tally, std::move(remains)),
      backlog(services.journal_room) {}

void AdoptedJournals::search() {
  // Many senders may connect in one turn of the loop.
  if (std::exchange(searched_at_, services_.loop.now()) == services_.loop.now()) return;
  for (JournalRemains& remains : services_.journals.take_remains()) {
    if (remains.end > remains.confirmed) {
      logging::info("found up to {} messages to store in {}", remains.end - remains.confirmed,
                    remains.folder.path.string());
    }
    journals_.emplace_back(services_, std::move(remains));
  }
}

void AdoptedJournals::start(const std::function<bool(const std::string&)>& is_ready) {
  for (Adopted& each : journals_) {
    if (is_ready(each.forwarder.journal().entry().topic)) each.forwarder.start();
  }
}

void AdoptedJournals::tick() {
  journals_.remove_if([this](Adopted& each) {
    each.forwarder.tick();
    each.backlog.set(each.forwarder.bytes());
    if (!each.forwarder.journal().empty()) return false;
    each.forwarder.close();
    add_or_append(finished_, each.tally.counters);
    return true;
  });
}

void AdoptedJournals::close() {
  for (Adopted& each : journals_) each.forwarder.close();
  journals_.clear();
}

void AdoptedJournals::add_to(Report& report) const {
  for (const Adopted& each : journals_) {
    each.forwarder.add_to(add_or_append(report.entries, each.tally.counters));
    report.journal_bytes += each.forwarder.journal().file_bytes();
    if (report.cluster_problem.empty()) report.cluster_problem = each.forwarder.problem();
  }
  for (const EntryReport& counters : finished_) add_counters(report.entries, counters);
}

}  // namespace paxledger::zeromq

// Applies the rules of outages.hpp to the commands of a mirror, in the order of the log.
#pragma once

#include <cstdint>

#include "client/history/outages.hpp"

namespace paxledger::client {

class OutageDetector {
 public:
  // A revision that arrives within this time counts as seen when it happened.
  static constexpr std::uint64_t kLagMicrosecondsMax =
      3 * kv::MirrorProgress::kInterval / std::chrono::microseconds(1);

  // `start_revision` is etcd's revision at the mirror's start, or 0 if that is unknown.
  OutageDetector(const kv::Gaps& gaps, Revision start_revision, const kv::Moment& since,
                 const kv::Moment& until)
      : gaps_(gaps), start_revision_(start_revision), since_(since), until_(until) {}

  // `time` is the time of the command's block, in all three functions.
  void add_connection(Timestamp time);
  void add_report(const kv::MirrorProgress& report, Timestamp time);
  void add_revision(Revision revision, Timestamp time);
  // Assumes that the mirror followed in the skipped blocks, up to this time.
  void skip_to(Timestamp time) { current_at_ = time; }

  // Tells whether a revision that arrives at this time is late.
  [[nodiscard]] bool is_late(Timestamp time) const {
    return time.microseconds() > current_at_.microseconds() + kLagMicrosecondsMax;
  }
  // Tells whether a report has said that the mirror has all that etcd had at this time.
  [[nodiscard]] bool has_all_of(Timestamp time) const { return has_report_ && current_at_ > time; }
  // If the reading was cut short, an unfinished outage reaches to etcd's last reported revision.
  [[nodiscard]] Outages finish(bool is_cut_short);

 private:
  const kv::Gaps& gaps_;
  Revision start_revision_;
  kv::Moment since_;
  kv::Moment until_;
  Timestamp current_at_;     // the last moment at which the mirror is known to have had all of etcd
  bool has_report_ = false;  // A report has confirmed `current_at_`.
  Revision etcd_revision_;   // of the last report
  Outages found_;
};

}  // namespace paxledger::client

// Joins the settlements of single messages into as few as a command needs.
#pragma once

#include <vector>

#include "core/kv/topics/commands.hpp"

namespace paxledger::client {

class Settlements {
 public:
  // `given` has the numbers of the message's kv::Take::Given. The error must outlive this object.
  void add(const kv::Settlement& one, kv::NumberRange given) {
    if (!all_.empty() && given.contains(all_.back().message) && continues(all_.back(), one)) {
      ++all_.back().further;
    } else {
      all_.push_back(one);
    }
  }

  [[nodiscard]] const std::vector<kv::Settlement>& all() const { return all_; }
  // Returns the body of a kv::Settle.
  [[nodiscard]] std::string encode() const {
    std::string list;
    for (const kv::Settlement& each : all_) each.append_to(list);
    return list;
  }

 private:
  // The token identifies the take, and with it the group and the lease.
  static bool continues(const kv::Settlement& last, const kv::Settlement& next) {
    return last.numbers().last.next() == next.message && last.token == next.token &&
           last.verdict == next.verdict && last.delay_ms == next.delay_ms &&
           last.error == next.error;
  }

  std::vector<kv::Settlement> all_;
};

}  // namespace paxledger::client

// What commands do to keys, as simply as possible: the oracle for cpp/core/kv, with which it shares
// no code. It follows docs/spec/chain-format.md, and knows no limits.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/byte_reader.hpp"
#include "base/result.hpp"

namespace paxledger::sim {

class Model {
 public:
  struct Item {
    std::string value;
    std::uint64_t created = 0;
    std::uint64_t revision = 0;
    std::uint64_t version = 0;
    std::uint64_t lease = 0;
    bool operator==(const Item&) const = default;
  };
  using State = std::map<std::string, Item>;

  struct Change {
    std::string key;
    std::optional<Item> item;  // nothing: deleted
    std::uint64_t revision = 0;
    std::optional<Item> previous;
    bool expired = false;
    std::uint16_t order = 0;  // puts and deletes that its transaction ran before
    std::uint64_t time = 0;
  };

  struct Lease {
    std::uint64_t ttl_us = 0;
    std::uint64_t deadline = 0;
    bool is_of_one_key = false;
    std::string owner;
  };
  using Leases = std::map<std::uint64_t, Lease>;
  struct Answer {
    ErrorCode code = ErrorCode::ok;
    std::uint64_t revision = 0;
    std::string value;              // empty after a failure
    std::set<std::string> touched;  // the keys that it read or changed
  };

  // The settings of etcd fronts that it knows: with authentication off, and on.
  static constexpr std::string_view kOpen = "\x08\x01";
  static constexpr std::string_view kProtected = "\x08\x01\x10\x01";

  // The owner of the session of the commands that follow.
  void set_sender(std::string_view owner) { sender_ = owner; }
  // The cluster time of the commands that follow.
  void set_time(std::uint64_t microseconds) { now_ = microseconds; }
  // A well-formed command for keys or leases, in an open session or by a leader.
  // A repeated write gets its first answer.
  Answer run(std::string_view command);
  // Instead, for a command that it does not know (sim/checks/model_topics.hpp).
  struct Adopted {
    Answer answer;
    std::uint64_t revision = 0;
    std::uint64_t last_lease = 0;
    Leases leases;
    std::map<std::string, std::uint16_t> orders;  // of all keys that it changed
    State puts;                                   // their values and leases
  };
  Answer adopt(std::string_view command, const Adopted& adopted);
  // The results of a transaction without writes, at a revision up to revision(). It also sees the
  // keys of `marks`.
  [[nodiscard]] std::string view(std::string_view transaction, std::uint64_t revision,
                                 const State& marks = {}) const;

  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] const std::vector<Change>& changes() const { return changes_; }  // ever
  [[nodiscard]] const Leases& leases() const { return leases_; }
  [[nodiscard]] const std::vector<std::uint64_t>& expired() const { return expired_; }  // ever
  [[nodiscard]] const std::vector<std::uint64_t>& renewed() const { return renewed_; }  // ever
  [[nodiscard]] std::uint64_t fronts_generation() const { return fronts_generation_; }
  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] State state_at(std::uint64_t revision) const;

 private:
  struct Mirror {
    std::uint64_t cluster = 0;
    std::uint64_t follower = 0;
    bool is_whole = false;
    std::vector<std::string> parts;
    std::uint64_t parts_revision = 0;
    std::map<std::string, std::uint64_t> own_writes;  // the number of writes to each system key
  };

  Answer run_transaction(std::string_view bytes);
  Answer run_increment(const std::string& key, const Item& present, std::int64_t amount);
  Answer run_for_leases(unsigned kind, std::uint64_t argument, std::string_view ids);
  Answer run_for_fronts(unsigned kind, std::uint64_t argument, const std::string& key,
                        std::string_view value);
  Answer run_adopt_keys(std::uint64_t revision, std::string_view body);
  static std::pair<std::string, Item> read_item(ByteReader& in);
  // Both return nothing for a command that runs as in any cluster.
  std::optional<Answer> run_for_mirror(unsigned kind, std::uint64_t argument,
                                       const std::string& key, std::string_view value);
  std::optional<Answer> run_in_mirror(unsigned kind, std::uint64_t argument,
                                      const std::string& key);
  Answer run_mirror_revision(std::uint64_t revision, std::string_view body);
  [[nodiscard]] bool is_sender_locked() const;
  [[nodiscard]] std::uint64_t free_leases(std::size_t count) const;
  void commit(State next, bool expires = false,
              const std::map<std::string, std::uint16_t>& orders = {});

  State state_;
  std::uint64_t revision_ = 0;
  std::vector<Change> changes_;
  Leases leases_;
  std::uint64_t last_lease_ = 0;
  bool has_id_base_ = false;
  std::uint64_t compacted_ = 0;
  std::vector<std::uint64_t> expired_;
  std::vector<std::uint64_t> renewed_;
  std::uint64_t now_ = 0;
  std::string sender_;
  std::uint64_t adopted_revision_ = 0;
  std::uint64_t fronts_generation_ = 0;
  std::map<std::string, bool> is_protected_;  // for each owner that has settings
  std::set<std::string> recorded_owners_;
  std::optional<Mirror> mirror_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Answer> answers_;  // by session and sequence
};

}  // namespace paxledger::sim

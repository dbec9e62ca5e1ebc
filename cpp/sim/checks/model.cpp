#include "sim/checks/model.hpp"

#include <algorithm>
#include <cstdlib>

#include "base/byte_reader.hpp"

namespace paxledger::sim {
namespace {

using ModelState = Model::State;

// A key or a range.
struct NamedKeys {
  explicit NamedKeys(ByteReader& in) : is_range(in.number<std::uint8_t>() == 1), from(in.sized()) {
    if (is_range) to = in.sized();
  }
  [[nodiscard]] bool has(const std::string& key) const {
    constexpr std::string_view kSystem = "\xffpaxledger/";
    if (!is_range) return key == from;
    return key >= from && (to.empty() || key < to) &&
           (from.starts_with(kSystem) || !key.starts_with(kSystem));
  }
  [[nodiscard]] std::vector<std::string> find_in(const ModelState& state) const {
    std::vector<std::string> keys;
    for (const auto& [key, item] : state) {
      if (has(key)) keys.push_back(key);
    }
    return keys;
  }

  bool is_range;
  std::string from;
  std::string to;
};

template <class Value>
bool compares(const Value& left, unsigned relation, const Value& right) {
  const std::vector<bool> truths{left == right, left != right,
                                 left<right, left <= right, left> right, left >= right};
  return truths.at(relation - 1);
}

void put_item(ModelState& state, const std::string& key, std::string_view value,
              std::uint64_t revision, std::uint64_t lease = 0) {
  Model::Item& item = state[key];
  item = {std::string(value), item.version == 0 ? revision : item.created, revision,
          item.version + 1, lease};
}

// Returns nothing if the item is no number, or the sum is too large.
std::optional<std::string> sum_with(const Model::Item& item, std::int64_t amount) {
  const std::int64_t number = std::strtoll(item.value.c_str(), nullptr, 10);
  const bool is_number = item.version == 0 || item.value == std::to_string(number);
  const bool fits = amount < 0 ? number >= INT64_MIN - amount : number <= INT64_MAX - amount;
  if (!is_number || !fits) return std::nullopt;
  return std::to_string(number + amount);
}

struct ModelTransaction {
  const ModelState& before;
  ModelState after;
  std::uint64_t revision;  // for its writes
  std::uint64_t next_lease = 0;
  std::map<std::uint64_t, std::uint64_t> granted{};  // their times to live
  std::set<std::uint64_t> used_leases{};
  std::string choices{};
  std::string results{};
  std::set<std::string> touched{};
  std::vector<std::string> puts{};
  std::vector<NamedKeys> deletes{};
  std::map<std::string, std::uint16_t> orders{};  // of the write that changed a key
  bool lacks_sum = false;

  [[nodiscard]] std::uint16_t writes() const {
    return static_cast<std::uint16_t>(puts.size() + deletes.size());
  }

  bool holds(ByteReader& in) {
    const unsigned target = in.number<std::uint8_t>();
    const unsigned relation = in.number<std::uint8_t>();
    const std::vector<std::string> keys = NamedKeys(in).find_in(before);
    touched.insert(keys.begin(), keys.end());
    if (target == 1) {
      const std::string value(in.sized());
      return !keys.empty() && std::ranges::all_of(keys, [&](const std::string& key) {
        return compares(before.at(key).value, relation, value);
      });
    }
    const auto number = in.number<std::uint64_t>();
    if (target == 5 || keys.empty()) return compares<std::uint64_t>(keys.size(), relation, number);
    return std::ranges::all_of(keys, [&](const std::string& key) {
      const Model::Item& item = before.at(key);
      const std::vector<std::uint64_t> numbers{item.revision, item.created, item.version, 0,
                                               item.lease};
      return compares(numbers.at(target - 2), relation, number);
    });
  }

  void add_result(std::uint64_t count, bool more, const std::vector<std::string>& keys,
                  bool has_values) {
    std::string entries;
    for (const std::string& key : keys) {
      const Model::Item& item = after.at(key);
      append_sized(entries, key);
      const std::uint64_t mark = item.lease == 0 ? 0 : std::uint64_t{1} << 63;
      for (const std::uint64_t number : {item.created, item.revision, item.version + mark})
        append_le(entries, number);
      if (item.lease != 0) append_le(entries, item.lease);
      append_sized(entries, has_values ? item.value : "");
    }
    append_le(results, count);
    results += static_cast<char>(more);
    append_sized(results, entries);
  }

  void put(ByteReader& in, unsigned flags) {
    std::string key(in.sized());
    const std::string digits = std::to_string(revision);
    if ((flags & 64) != 0) key += std::string(20 - digits.size(), '0') + digits;
    std::vector<std::string> replaced(after.count(key), key);
    if ((flags & 1) != 0) add_result(replaced.size(), false, replaced, true);
    const std::string_view value = in.sized();
    std::uint64_t lease = 0;
    if ((flags & 16) != 0) used_leases.insert(lease = in.number<std::uint64_t>());
    if ((flags & 32) != 0) granted[lease = next_lease++] = in.number<std::uint64_t>();
    put_item(after, key, value, revision, lease);
    orders[key] = writes();
    puts.push_back(key);
    touched.insert(key);
  }

  void increment(ByteReader& in, unsigned flags) {
    const std::string key(in.sized());
    const Model::Item present = before.contains(key) ? before.at(key) : Model::Item();
    const auto sum = sum_with(present, std::stoll(std::string(in.sized())));
    lacks_sum = lacks_sum || !sum;
    const std::uint64_t ttl_ms = (flags & 32) != 0 ? in.number<std::uint64_t>() : 0;
    std::uint64_t lease = present.lease;
    if (ttl_ms != 0 && present.version == 0) granted[lease = next_lease++] = ttl_ms;
    put_item(after, key, sum.value_or(""), revision, lease);
    add_result(1, false, {key}, true);
    orders[key] = writes();
    puts.push_back(key);
    touched.insert(key);
  }

  void step(ByteReader& in) {
    const unsigned kind = in.number<std::uint8_t>();
    const unsigned flags = in.number<std::uint8_t>();
    if (kind == 4) return run(in.sized());
    if (kind == 1) return flags >= 128 ? increment(in, flags) : put(in, flags);
    const NamedKeys named(in);
    std::vector<std::string> keys = named.find_in(after);
    const std::size_t all = keys.size();
    touched.insert(keys.begin(), keys.end());
    if (kind == 2) {
      add_result(all, false, flags == 1 ? keys : std::vector<std::string>(), true);
      for (const std::string& key : keys) {
        after.erase(key);
        orders[key] = writes();
      }
      deletes.push_back(named);
      return;
    }
    if ((flags & 2) != 0) std::ranges::reverse(keys);
    keys.resize(std::min<std::size_t>(all, in.number<std::uint32_t>()));
    add_result((flags & 8) != 0 ? all : keys.size(), keys.size() < all, keys, (flags & 4) == 0);
  }

  void run(std::string_view bytes) {
    ByteReader in(bytes);
    ByteReader when(in.sized());
    const std::string_view then = in.sized();
    const std::string_view otherwise = in.sized();
    bool held = true;
    while (!when.empty()) held = holds(when) && held;
    choices += static_cast<char>(held);
    for (ByteReader steps(held ? then : otherwise); !steps.empty();) step(steps);
  }

  [[nodiscard]] bool writes_twice() const {
    return std::ranges::any_of(puts, [this](const std::string& key) {
      return std::ranges::count(puts, key) > 1 ||
             std::ranges::any_of(deletes, [&key](const NamedKeys& keys) { return keys.has(key); });
    });
  }

  [[nodiscard]] std::string value() const {
    const bool all_held = choices.find('\0') == std::string::npos;
    std::string bytes;
    if (!all_held || !results.empty()) append_sized(bytes, all_held ? "" : choices);
    return bytes + results;
  }
};

}  // namespace

Model::Answer Model::run(std::string_view command) {
  enum Kind : std::uint8_t {
    put = 3,
    remove,
    read,
    compare_and_put,
    raise_revision = 10,
    transaction = 12,
    expire_leases = 16,
    compact,
    raise_ids,
    increment = 20,
    prune,
    configure_fronts = 27
  };
  const unsigned kind = read_le<std::uint8_t>(command, 1) % 128U;
  const std::pair id{read_le<std::uint64_t>(command, 8), read_le<std::uint64_t>(command, 16)};
  const auto argument = read_le<std::uint64_t>(command, 32);
  const std::string key(command.substr(40, read_le<std::uint16_t>(command, 2)));
  const std::string_view value =
      command.substr(40 + key.size(), read_le<std::uint32_t>(command, 4));
  const std::string_view via = command.substr(40 + key.size() + value.size());
  const Item present = state_.contains(key) ? state_.at(key) : Item();
  const ErrorCode found = present.version == 0 ? ErrorCode::not_found : ErrorCode::ok;
  if (kind == read) return {found, present.revision, present.value, {key}};
  if (kind == expire_leases) return mirror_ ? Answer() : run_for_leases(kind, 0, value);
  if (kind == raise_ids) {
    if (!std::exchange(has_id_base_, true)) last_lease_ = std::max(last_lease_, argument);
    return {};
  }
  if (answers_.contains(id)) return answers_.at(id);
  if (const auto mirrored = run_for_mirror(kind, argument, key, value)) {
    return answers_[id] = *mirrored;
  }

  Answer answer{.touched = {key}};
  if (!via.empty() && read_le<std::uint64_t>(via, 0) != fronts_generation_) {
    answer = {ErrorCode::compare_failed};
  } else if (kind >= configure_fronts) {
    answer = run_for_fronts(kind, argument, key, value);
  } else if (kind == raise_revision) {
    answer = {.revision = revision_ = std::max(revision_, argument)};
  } else if (kind == transaction) {
    answer = run_transaction(value);
  } else if (kind == compact) {
    answer = {.revision = revision_};
    if (argument <= compacted_) answer.code = ErrorCode::compare_failed;
    if (argument > revision_) answer.code = ErrorCode::not_found;
    if (answer.code == ErrorCode::ok) compacted_ = argument;
  } else if (kind == prune) {
    answer = {.revision = revision_};
  } else if (kind == increment) {
    answer = run_increment(key, present, static_cast<std::int64_t>(argument));
  } else if (kind > transaction) {
    answer = run_for_leases(kind, argument, value);
  } else if (kind == remove && found == ErrorCode::not_found) {
    answer.code = found;
  } else if ((kind == compare_and_put || argument != 0) && argument != present.revision) {
    answer = {ErrorCode::compare_failed, present.revision, {}, {key}};
  } else {
    State next = state_;
    if (kind == remove) {
      next.erase(key);
    } else {
      answer.revision = revision_ + 1;
      put_item(next, key, value, answer.revision);
    }
    commit(std::move(next));
  }
  return answers_[id] = answer;
}

Model::Answer Model::adopt(std::string_view command, const Adopted& adopted) {
  State next = state_;
  for (const auto& [key, order] : adopted.orders) {
    const auto put = adopted.puts.find(key);
    if (put == adopted.puts.end()) {
      next.erase(key);
    } else {
      put_item(next, key, put->second.value, adopted.revision, put->second.lease);
    }
    revision_ = std::max(revision_, adopted.revision - 1);
  }
  leases_ = adopted.leases;
  last_lease_ = adopted.last_lease;
  commit(std::move(next), false, adopted.orders);
  return answers_[{read_le<std::uint64_t>(command, 8), read_le<std::uint64_t>(command, 16)}] =
             adopted.answer;
}

Model::Answer Model::run_transaction(std::string_view bytes) {
  ModelTransaction trial{state_, state_, revision_ + 1, 1};
  trial.run(bytes);
  ModelTransaction running{state_, state_, revision_ + 1, free_leases(trial.granted.size())};
  running.run(bytes);
  if (running.lacks_sum) return {ErrorCode::bad_request};
  for (const std::uint64_t lease : running.used_leases) {
    if (!leases_.contains(lease)) return {ErrorCode::not_found};
    if (leases_.at(lease).is_of_one_key) return {ErrorCode::bad_request};
  }
  if (running.writes_twice()) return {ErrorCode::bad_request};
  for (const auto& [lease, ttl_ms] : running.granted) {
    leases_[last_lease_ = lease] = {ttl_ms * 1000, now_ + ttl_ms * 1000, true, sender_};
  }
  commit(std::move(running.after), false, running.orders);
  return {ErrorCode::ok, revision_, running.value(), running.touched};
}

Model::Answer Model::run_increment(const std::string& key, const Item& present,
                                   std::int64_t amount) {
  const auto sum = sum_with(present, amount);
  if (!sum) return {.code = ErrorCode::bad_request, .touched = {key}};
  State next = state_;
  put_item(next, key, *sum, revision_ + 1, present.lease);
  commit(std::move(next));
  return {ErrorCode::ok, revision_, state_.at(key).value, {key}};
}

std::uint64_t Model::free_leases(std::size_t count) const {
  std::uint64_t first = std::max(last_lease_, revision_) + 1;
  while (leases_.lower_bound(first) != leases_.lower_bound(first + count)) ++first;
  return first;
}

Model::Answer Model::run_for_leases(unsigned kind, std::uint64_t argument, std::string_view ids) {
  enum Kind : std::uint8_t { grant = 13, renew, revoke, expire };
  Answer answer;
  if (kind == grant) {
    const auto id = ids.empty() ? last_lease_ = free_leases(1) : read_le<std::uint64_t>(ids, 0);
    if (leases_.contains(id)) return {ErrorCode::compare_failed};
    leases_[id] = {argument * 1000, now_ + argument * 1000, false, sender_};
    append_le(answer.value, id);
    answer.revision = revision_;
    return answer;
  }
  if (kind == revoke && leases_.erase(argument) == 0) return {ErrorCode::not_found};
  for (ByteReader in(ids); !in.empty();) {
    const auto id = in.number<std::uint64_t>();
    if (kind == renew && !leases_.contains(id)) append_le(answer.value, id);
    if (!leases_.contains(id)) continue;
    if (kind == renew) {
      leases_[id].deadline = now_ + leases_[id].ttl_us;
      renewed_.push_back(id);
    }
    if (leases_[id].deadline < now_) leases_.erase(expired_.emplace_back(id));
  }
  State next = state_;
  std::erase_if(next, [this](const auto& each) {
    return each.second.lease != 0 && !leases_.contains(each.second.lease);
  });
  commit(std::move(next), kind == expire);
  if (kind == revoke) answer.revision = revision_;
  return answer;
}

void Model::commit(State next, bool expires, const std::map<std::string, std::uint16_t>& orders) {
  if (next == state_) return;
  ++revision_;
  const auto item_in = [](const State& state, const std::string& key) {
    return state.contains(key) ? std::optional(state.at(key)) : std::nullopt;
  };
  State all = state_;
  all.insert(next.begin(), next.end());
  for (const auto& [key, any] : all) {
    if (next.contains(key) && next.at(key).revision != revision_) continue;
    const Change& change = changes_.emplace_back(
        Change{key, item_in(next, key), revision_, item_in(state_, key), expires,
               orders.contains(key) ? orders.at(key) : std::uint16_t{0}, now_});
    const auto lease = leases_.find(change.previous ? change.previous->lease : 0);
    if (lease == leases_.end() || (change.item && change.item->lease == lease->first)) continue;
    if (lease->second.is_of_one_key) leases_.erase(lease);
  }
  state_ = std::move(next);
}

Model::State Model::state_at(std::uint64_t revision) const {
  if (revision == revision_) return state_;
  State state;
  for (const Change& change : changes_) {
    if (change.revision > revision) break;
    if (change.item) {
      state[change.key] = *change.item;
    } else {
      state.erase(change.key);
    }
  }
  return state;
}

std::string Model::view(std::string_view transaction, std::uint64_t revision,
                        const State& marks) const {
  State state = state_at(revision);
  state.insert(marks.begin(), marks.end());
  ModelTransaction running{state, state, 0};
  running.run(transaction);
  return running.value();
}

}  // namespace paxledger::sim

#include "core/kv/transactions/transaction.hpp"

#include <array>
#include <optional>

#include "core/kv/commands/layout.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/transactions/numbers.hpp"

namespace paxledger::kv {
namespace {

constexpr unsigned kPrevious = 1;
constexpr unsigned kReverse = 2;
constexpr unsigned kKeysOnly = 4;
constexpr unsigned kCount = 8;
constexpr unsigned kWithLease = 16;
constexpr unsigned kWithTtl = 32;
constexpr unsigned kNumbered = 64;
constexpr unsigned kIncrements = 128;

void append_keys(std::string& out, const Keys& keys) {
  append_le<std::uint8_t>(out, keys.to ? 1 : 0);
  append_sized(out, keys.from);
  if (keys.to) append_sized(out, *keys.to);
}

Keys read_keys(ByteReader& in) {
  const auto is_range = in.number<std::uint8_t>();
  Keys keys{in.sized(), {}};
  if (is_range == 1) keys.to = in.sized();
  if (is_range > 1) in.fail();
  return keys;
}

// Inlined, this would slow down the reading of all steps.
[[gnu::noinline]] bool is_amount(std::string_view text) {
  return parse_number(text).has_value();
}

// Keeps the first error.
class Check {
 public:
  void transaction(std::string_view bytes, std::size_t depth) {
    if (depth > kTransactionDepthMax) return exceeds("levels", kTransactionDepthMax);
    const auto [when, then, otherwise] = Branches::of(bytes);
    if (12 + when.size() + then.size() + otherwise.size() != bytes.size()) return malformed();
    for (ByteReader in(when); !in.empty() && !error;) {
      const Condition condition = read_condition(in);
      if (in.failed()) {
        malformed();
      } else {
        part(condition.keys);
      }
    }
    for (const std::string_view steps : {then, otherwise}) {
      for (ByteReader in(steps); !in.empty() && !error;) {
        const Step step = read_step(in);
        if (in.failed()) return malformed();
        if (step.kind != Step::Kind::transaction) {
          part(step.keys, step.numbered ? kNumberDigits : 0);
          if (step.ttl_ms != 0 && !check_ttl(step.ttl_ms)) error = check_ttl(step.ttl_ms).error();
          continue;
        }
        count_part();
        transaction(step.value, depth + 1);
      }
    }
  }

  std::optional<Error> error;

 private:
  void count_part() {
    if (++parts_ > kTransactionPartsMax) exceeds("conditions and operations", kTransactionPartsMax);
  }
  void part(const Keys& keys, std::size_t added_bytes = 0) {
    count_part();
    if (keys.to && ++ranges_ > kTransactionRangesMax) exceeds("ranges", kTransactionRangesMax);
    if (!keys.to && keys.from.empty()) {
      error = {ErrorCode::bad_request, "invalid key: must not be empty"};
    }
    // The range after a key begins with that key and a zero byte.
    const std::size_t bytes = std::max(keys.from.size() + added_bytes, keys.to.value_or("").size());
    if (bytes > kKeyBytesMax + (keys.to ? 1 : 0)) {
      error = {ErrorCode::too_large,
               "invalid key: " + std::to_string(bytes) + " bytes; at most 4096 are allowed"};
    }
  }
  void malformed() { error = {ErrorCode::bad_request, "the transaction is malformed"}; }
  void exceeds(const std::string& what, std::size_t most) {
    error = {ErrorCode::too_large,
             "the transaction has more than " + std::to_string(most) + " " + what};
  }

  std::size_t parts_ = 0;
  std::size_t ranges_ = 0;
};

void walk_steps(std::string_view transaction, Choices& choices,
                const std::function<void(const Step&)>& visit) {
  const Branches branches = Branches::of(transaction);
  const bool held = choices.empty() || choices.front() != 0;
  if (!choices.empty()) choices.remove_prefix(1);
  for (ByteReader in(held ? branches.then : branches.otherwise); !in.empty();) {
    const Step step = read_step(in);
    if (step.kind == Step::Kind::transaction) {
      walk_steps(step.value, choices, visit);
    } else {
      visit(step);
    }
  }
}

}  // namespace

Condition read_condition(ByteReader& in) {
  using Target = Condition::Target;
  using Relation = Condition::Relation;
  Condition condition{static_cast<Target>(in.number<std::uint8_t>()),
                      static_cast<Relation>(in.number<std::uint8_t>()), read_keys(in)};
  if (condition.target == Target::value) {
    condition.value = in.sized();
  } else {
    condition.number = in.number<std::uint64_t>();
  }
  if (condition.target < Target::value || condition.target > Target::lease ||
      condition.relation < Relation::equal || condition.relation > Relation::at_least) {
    in.fail();
  }
  return condition;
}

Step read_step(ByteReader& in) {
  Step step{static_cast<Step::Kind>(in.number<std::uint8_t>())};
  const unsigned flags = in.number<std::uint8_t>();
  unsigned allowed = kPrevious;
  if (step.kind == Step::Kind::put) {
    step.keys.from = in.sized();
    step.value = in.sized();
    allowed |= kNumbered | ((flags & kWithLease) != 0 ? kWithLease : kWithTtl);
    if ((flags & kWithLease) != 0) step.lease = in.id<LeaseId>();
    if ((flags & kWithTtl) != 0) step.ttl_ms = in.number<std::uint64_t>();
    if ((flags & (kWithLease | kWithTtl)) != 0 && step.lease == kNoLease && step.ttl_ms == 0)
      in.fail();
    if ((flags & kIncrements) != 0) {
      step.increments = true;
      allowed = kIncrements | kWithTtl;
      if (!is_amount(step.value)) in.fail();
    }
  } else if (step.kind == Step::Kind::remove) {
    step.keys = read_keys(in);
  } else if (step.kind == Step::Kind::get) {
    allowed = kReverse | kKeysOnly | kCount;
    step.keys = read_keys(in);
    step.limit = in.number<std::uint32_t>();
  } else {
    allowed = 0;
    step.value = in.sized();
    if (step.kind != Step::Kind::transaction) in.fail();
  }
  if ((flags & ~allowed) != 0) in.fail();
  step.previous = (flags & kPrevious) != 0;
  step.reverse = (flags & kReverse) != 0;
  step.keys_only = (flags & kKeysOnly) != 0;
  step.count = (flags & kCount) != 0;
  step.numbered = (flags & kNumbered) != 0;
  return step;
}

void append_step(std::string& out, const Step& step) {
  out += static_cast<char>(step.kind);
  out += static_cast<char>((step.previous ? kPrevious : 0) | (step.reverse ? kReverse : 0) |
                           (step.keys_only ? kKeysOnly : 0) | (step.count ? kCount : 0) |
                           (step.lease != kNoLease ? kWithLease : 0) |
                           (step.ttl_ms != 0 ? kWithTtl : 0) | (step.numbered ? kNumbered : 0) |
                           (step.increments ? kIncrements : 0));
  if (step.kind == Step::Kind::transaction) return append_sized(out, step.value);
  if (step.kind == Step::Kind::put) {
    append_sized(out, step.keys.from);
    append_sized(out, step.value);
    if (step.lease != kNoLease) append_le(out, step.lease.value());
    if (step.ttl_ms != 0) append_le(out, step.ttl_ms);
    return;
  }
  append_keys(out, step.keys);
  if (step.kind == Step::Kind::get) append_le(out, step.limit);
}

std::string with_number(std::string_view prefix, Revision revision) {
  std::string key(prefix.size() + kNumberDigits, '0');
  prefix.copy(key.data(), prefix.size());
  auto digit = key.rbegin();
  for (std::uint64_t rest = revision.value(); rest != 0; rest /= 10) {
    *digit++ = static_cast<char>('0' + rest % 10);
  }
  return key;
}

Result<void> check_transaction(std::string_view transaction) {
  if (transaction.size() > kValueBytesMax) {
    return Error{ErrorCode::too_large, "the transaction has " + std::to_string(transaction.size()) +
                                           " bytes; at most " + std::to_string(kValueBytesMax) +
                                           " are allowed"};
  }
  Check check;
  check.transaction(transaction, 1);
  if (check.error) return *check.error;
  return {};
}

bool has_increments(std::string_view transaction) {
  const Branches branches = Branches::of(transaction);
  for (const std::string_view steps : {branches.then, branches.otherwise}) {
    for (ByteReader in(steps); !in.empty();) {
      const Step step = read_step(in);
      if (step.kind == Step::Kind::transaction ? has_increments(step.value) : step.increments)
        return true;
    }
  }
  return false;
}

void for_each_step(std::string_view transaction, Choices choices,
                   const std::function<void(const Step&)>& visit) {
  walk_steps(transaction, choices, visit);
}

std::string_view to_string(Condition::Target target) {
  constexpr std::array kNames = {"value", "revision", "created", "version", "count", "lease"};
  return kNames.at(static_cast<std::size_t>(target) - 1);
}

std::string_view to_string(Condition::Relation relation) {
  constexpr std::array kSigns = {"==", "!=", "<", "<=", ">", ">="};
  return kSigns.at(static_cast<std::size_t>(relation) - 1);
}

TransactionWriter& TransactionWriter::when(const Condition& condition) {
  when_ += static_cast<char>(condition.target);
  when_ += static_cast<char>(condition.relation);
  append_keys(when_, condition.keys);
  if (condition.target == Condition::Target::value) {
    append_sized(when_, condition.value);
  } else {
    append_le(when_, condition.number);
  }
  return *this;
}

std::string TransactionWriter::encode() const {
  std::string bytes;
  bytes.reserve(size());
  for (const std::string* list : {&when_, &then_, &otherwise_}) append_sized(bytes, *list);
  return bytes;
}

}  // namespace paxledger::kv

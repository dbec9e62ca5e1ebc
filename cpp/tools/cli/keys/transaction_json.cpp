#include "tools/cli/keys/transaction_json.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <vector>

#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

using Names = std::vector<std::string_view>;

// Reads the members of one object, and keeps the first error.
class Members {
 public:
  Members(const Json& json, std::string place, std::optional<Error>& error)
      : json_(json), place_(std::move(place)), error_(error) {
    if (!json.is_object()) fail("expected an object");
  }

  void fail(const std::string& what, ErrorCode code = ErrorCode::bad_request) const {
    if (!error_) error_ = {code, place_.empty() ? what : place_ + ": " + what};
  }
  void require(const Result<void>& checked) const {
    if (!checked) fail(checked.error().message);
  }
  // A misspelled member must not become a transaction without its condition.
  void allow(const Names& names) const {
    if (error_) return;
    for (const auto& member : json_.items()) {
      std::string_view name = member.key();
      if (name.ends_with("_base64") && has(std::string(name.substr(0, name.size() - 7))))
        name.remove_suffix(7);
      if (std::ranges::count(names, name) > 0) continue;
      fail(fmt::format("unknown member \"{}\"; expected {}", printable(member.key()),
                       fmt::join(names, ", ")));
    }
  }

  [[nodiscard]] bool has(const std::string& name) const {
    const bool is_bytes =
        name == "key" || name == "value" || name == "prefix" || name == "start" || name == "stop";
    return json_.contains(name) || (is_bytes && json_.contains(name + "_base64"));
  }
  [[nodiscard]] std::string bytes(const std::string& name) const {
    auto bytes = need_bytes(json_, name);
    if (!bytes) fail(bytes.error().message);
    return bytes ? std::move(*bytes) : std::string();
  }
  [[nodiscard]] std::uint64_t number(const std::string& name,
                                     std::uint64_t most = UINT64_MAX) const {
    const Json& number = json_.at(name);
    if (number.is_number_unsigned() && number.get<std::uint64_t>() <= most) return number;
    fail(fmt::format("\"{}\" must be a whole number from 0 to {}", name, most));
    return 0;
  }
  // Returns 0 if there is none.
  [[nodiscard]] std::uint64_t ttl_ms() const {
    if (!has("ttl_ms")) return 0;
    const std::uint64_t milliseconds = number("ttl_ms");
    if (const auto checked = kv::check_ttl(milliseconds); !checked) fail(checked.error().message);
    return milliseconds;
  }
  // Returns the amount of an increment, as its digits.
  [[nodiscard]] std::string amount() const {
    if (!has("amount")) return "1";
    const Json& given = json_.at("amount");
    std::string digits = given.is_number_integer() ? dump(given) : "";
    if (!kv::parse_number(digits))
      fail(R"("amount" must be a whole number of 64 bits, such as -7)");
    return digits;
  }
  [[nodiscard]] bool flag(const std::string& name) const {
    if (has(name) && !json_.at(name).is_boolean()) fail("\"" + name + "\" must be true or false");
    return get_or(json_, name.c_str(), false);
  }
  [[nodiscard]] std::string word(const char* name, const char* otherwise) const {
    return has(name) ? get_or(json_, name, std::string()) : otherwise;
  }
  [[nodiscard]] std::vector<Members> list(const std::string& name) const {
    std::vector<Members> items;
    if (has(name) && !json_.at(name).is_array()) fail("\"" + name + "\" must be a list");
    if (!has(name) || error_) return items;
    for (const Json& item : json_.at(name)) {
      const bool is_deep = place_.size() > 100;
      items.emplace_back(item,
                         fmt::format("{}{}{}[{}]", is_deep ? "…" : place_,
                                     place_.empty() ? "" : ".", name, items.size()),
                         error_);
    }
    return items;
  }

  // The result is valid until the next call.
  kv::Keys keys() {
    const bool is_range = has("prefix") || has("start") || has("stop");
    if (has("key") == is_range) fail(R"(expected either "key", or "prefix", "start" or "stop")");
    if (!is_range) {
      range_.from = bytes("key");
      return {range_.from, {}};
    }
    const auto optional = [this](const char* name) { return has(name) ? bytes(name) : ""; };
    range_ = kv::KeyRange::of_prefix(optional("prefix"))
                 .intersection({optional("start"), optional("stop")});
    if (has("stop") && bytes("stop").empty()) fail("\"stop\" must not be empty");
    return kv::Keys::of(range_);
  }

 private:
  const Json& json_;
  std::string place_;
  std::optional<Error>& error_;
  kv::KeyRange range_;
};

void add_condition(Members& json, kv::TransactionWriter& writer) {
  using Target = kv::Condition::Target;
  using Relation = kv::Condition::Relation;
  json.allow({"key", "prefix", "start", "stop", "is", "value", "revision", "created", "version",
              "count", "lease", "exists", "as_bytes"});
  kv::Condition condition{.keys = json.keys()};
  std::string value;
  std::size_t targets = 0;
  for (const Target target : {Target::value, Target::revision, Target::created, Target::version,
                              Target::count, Target::lease}) {
    const std::string name(to_string(target));
    if (!json.has(name)) continue;
    ++targets;
    condition.target = target;
    if (target == Target::value) {
      value = json.bytes(name);
    } else {
      condition.number = json.number(name);
    }
  }
  const std::initializer_list<Relation> relations = {Relation::equal,   Relation::unequal,
                                                     Relation::less,    Relation::at_most,
                                                     Relation::greater, Relation::at_least};
  const auto* const relation = std::ranges::find(relations, json.word("is", "=="),
                                                 [](Relation each) { return to_string(each); });
  if (relation == relations.end()) {
    json.fail("\"is\" must be ==, !=, <, <=, > or >=");
  } else {
    condition.relation = *relation;
  }
  if (json.has("exists")) {
    ++targets;
    if (json.has("is")) json.fail(R"("exists" takes no "is")");
    condition.target = Target::count;
    condition.relation = json.flag("exists") ? Relation::greater : Relation::equal;
  }
  if (targets != 1)
    json.fail("expected one of value, revision, created, version, count, lease and exists");
  const bool orders =
      condition.relation != Relation::equal && condition.relation != Relation::unequal;
  if (!json.flag("as_bytes") && orders) {
    json.require(client::check_ordered_operand(value, R"(add "as_bytes": true)"));
  }
  condition.value = value;
  writer.when(condition);
}

using Deletions = std::vector<client::RangeDeletion>;

kv::Keys keys_to_delete(Members& json, Deletions& deletions) {
  if (json.flag("all")) {
    json.allow({"op", "all", "previous"});
    return {"", ""};
  }
  json.allow({"op", "key", "prefix", "start", "stop", "all", "previous", "topics_and_locks"});
  const kv::Keys keys = json.keys();
  const bool takes_topics_and_locks = json.flag("topics_and_locks");
  if (!keys.to) return keys;
  const auto prefix = json.has("prefix") ? std::optional(json.bytes("prefix")) : std::nullopt;
  json.require(client::check_deletion_is_bounded(keys.range(), prefix, R"(write "all": true)"));
  if (!takes_topics_and_locks) {
    deletions.push_back({keys.range(), R"(add "topics_and_locks": true)"});
  }
  return keys;
}

std::string encode_branches(const Members& json, std::size_t depth, Deletions& deletions);

// The step has views into `json` and `value`.
kv::Step step_from(Members& json, std::size_t depth, std::string& value, Deletions& deletions) {
  using Kind = kv::Step::Kind;
  const std::string op = json.word("op", "");
  if (op == "transaction") {
    json.allow({"op", "when", "then", "otherwise"});
    value = encode_branches(json, depth + 1, deletions);
    return {Kind::transaction, {}, value};
  }
  if (op == "put") {
    json.allow({"op", "key", "value", "previous", "lease", "ttl_ms", "numbered"});
    const kv::Keys keys = json.keys();
    value = json.bytes("value");
    kv::Step put{Kind::put, keys, value, json.flag("previous")};
    if (json.has("lease")) put.lease = LeaseId(json.number("lease"));
    put.ttl_ms = json.ttl_ms();
    if (json.has("lease") && (json.has("ttl_ms") || put.lease == kNoLease))
      json.fail(R"(expected either a "lease" above 0 or "ttl_ms")");
    put.numbered = json.flag("numbered");
    return put;
  }
  if (op == "increment") {
    json.allow({"op", "key", "amount", "ttl_ms"});
    value = json.amount();
    return {.kind = Kind::put,
            .keys = json.keys(),
            .value = value,
            .ttl_ms = json.ttl_ms(),
            .increments = true};
  }
  if (op == "delete")
    return {Kind::remove, keys_to_delete(json, deletions), {}, json.flag("previous")};
  if (op != "get" && op != "scan")
    json.fail("\"op\" must be put, delete, get, scan, increment or transaction");
  json.allow({"op", "key", "prefix", "start", "stop", "limit", "reverse", "keys_only", "count"});
  return {.keys = json.keys(),
          .reverse = json.flag("reverse"),
          .keys_only = json.flag("keys_only"),
          .count = json.flag("count"),
          .limit = json.has("limit")
                       ? static_cast<std::uint32_t>(json.number("limit", kv::kNoLimit))
                       : kv::kNoLimit};
}

std::string encode_branches(const Members& json, std::size_t depth, Deletions& deletions) {
  if (depth > kv::kTransactionDepthMax) {
    json.fail(fmt::format("the transaction has more than {} levels", kv::kTransactionDepthMax),
              ErrorCode::too_large);
    return {};
  }
  kv::TransactionWriter writer;
  std::string value;
  for (Members& condition : json.list("when")) add_condition(condition, writer);
  for (Members& step : json.list("then")) writer.then(step_from(step, depth, value, deletions));
  for (Members& step : json.list("otherwise"))
    writer.otherwise(step_from(step, depth, value, deletions));
  return writer.encode();
}

}  // namespace

Result<TypedTransaction> transaction_from_json(const Json& json) {
  std::optional<Error> error;
  const Members members(json, "", error);
  members.allow({"when", "then", "otherwise"});
  TypedTransaction transaction;
  transaction.bytes = encode_branches(members, 1, transaction.deletions);
  if (error) return *error;
  return transaction;
}

Json results_json(const kv::StepResult& transaction) {
  Json results = Json::array();
  for (const kv::StepResult& result : transaction.results) {
    const kv::Step& step = result.step;
    const bool is_nested = step.kind == kv::Step::Kind::transaction;
    Json& json = results.emplace_back(is_nested ? results_json(result) : Json::object());
    if (step.kind == kv::Step::Kind::remove) json["deleted"] = result.count;
    if (step.kind == kv::Step::Kind::get)
      json.update({{"count", result.count}, {"more", result.more}});
    if (step.kind != kv::Step::Kind::get && !step.previous && !step.increments) continue;
    Json& items = json[step.previous ? "previous" : "items"] = Json::array();
    for (const kv::Entry& entry : result.decode_entries()) {
      Json& item = items.emplace_back();
      set_bytes(item, "key", entry.key);
      if (!step.keys_only) set_bytes(item, "value", entry.value);
      add_revisions(item, entry.revision, entry.created, entry.version, entry.lease);
    }
  }
  return {{"succeeded", transaction.succeeded}, {"results", std::move(results)}};
}

}  // namespace paxledger::cli

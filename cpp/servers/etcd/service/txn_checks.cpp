#include "servers/etcd/service/txn_checks.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/ranges.hpp"

namespace paxledger::etcd {
namespace {

Result<void> check_compare(const Compare& compare) {
  using Relation = Compare::CompareResult;
  using Target = Compare::CompareTarget;
  if (compare.result < Relation::equal || compare.result > Relation::not_equal ||
      compare.target < Target::version || compare.target > Target::lease) {
    return Error{ErrorCode::bad_request, "a compare has an unknown target or result"};
  }
  return check_keys(compare.key, compare.range_end);
}

// `ranges` counts the operations on ranges in the whole request.
Result<void> check_parts(const TxnRequest& request, std::size_t operations_max,
                         std::size_t& ranges) {
  const std::size_t longest =
      std::max({request.compare.size(), request.success.size(), request.failure.size()});
  if (longest > operations_max) return refuse(Refusal::too_many_operations);
  for (const Compare& compare : request.compare) {
    RETURN_IF_ERROR(check_compare(compare));
  }
  const auto check_operation = [&]<class Kind>([[maybe_unused]] const Kind& each) -> Result<void> {
    if constexpr (std::is_same_v<Kind, std::monostate>) {
      return refuse(Refusal::key_not_found);
    } else if constexpr (std::is_same_v<Kind, TxnRequest>) {
      return check_parts(each, operations_max - longest, ranges);
    } else {
      if constexpr (requires { each.range_end; }) ranges += each.range_end.empty() ? 0U : 1U;
      if (ranges > kv::kTransactionRangesMax) return refuse(Refusal::too_many_operations);
      return check(each);
    }
  };
  for (const auto* const list : {&request.success, &request.failure}) {
    for (const RequestOp& operation : *list) {
      RETURN_IF_ERROR(std::visit(check_operation, operation.request));
    }
  }
  return {};
}

// The writes of a list of operations, each with the index of the operation that has it.
struct ListedWrites {
  std::vector<std::pair<std::string_view, std::size_t>> puts;
  std::vector<std::pair<kv::Keys, std::size_t>> deletes;

  void add(const RequestOp& operation, std::size_t index) {
    if (const auto* const put = std::get_if<PutRequest>(&operation.request)) {
      puts.emplace_back(put->key, index);
    } else if (const auto* const remove = std::get_if<DeleteRangeRequest>(&operation.request)) {
      deletes.emplace_back(keys_of(remove->key, remove->range_end), index);
    } else if (const auto* const nested = std::get_if<TxnRequest>(&operation.request)) {
      for (const RequestOp& each : nested->success) add(each, index);
      for (const RequestOp& each : nested->failure) add(each, index);
    }
  }

  // Returns whether one operation puts a key that another one puts or deletes. As in etcd, this
  // passes a delete without an end, and a nested delete after a nested put. Nodes refuse those if
  // both run.
  [[nodiscard]] bool collide(const std::vector<RequestOp>& list) {
    const auto is_nested = [&list](std::size_t index) {
      return std::holds_alternative<TxnRequest>(list[index].request);
    };
    std::ranges::sort(puts);
    puts.erase(std::unique(puts.begin(), puts.end()), puts.end());
    const auto key = &decltype(puts)::value_type::first;
    if (std::ranges::adjacent_find(puts, {}, key) != puts.end()) return true;
    for (const auto& [keys, index] : deletes) {
      const kv::KeyRange range = keys.range();
      if (range.to.empty()) continue;
      for (auto put = std::ranges::lower_bound(puts, keys.from, {}, key);
           put != puts.end() && range.contains(put->first); ++put) {
        const bool is_passed = put->second < index && is_nested(put->second) && is_nested(index);
        if (put->second != index && !is_passed) return true;
      }
    }
    return false;
  }
};

bool writes_twice(const std::vector<RequestOp>& list) {
  ListedWrites writes;
  for (std::size_t i = 0; i < list.size(); ++i) {
    const auto* const nested = std::get_if<TxnRequest>(&list[i].request);
    if (nested != nullptr && (writes_twice(nested->success) || writes_twice(nested->failure)))
      return true;
    if (list.size() > 1) writes.add(list[i], i);
  }
  return writes.collide(list);
}

}  // namespace

Result<void> check(const PutRequest& request) {
  RETURN_IF_ERROR(check_keys(request.key, {}));
  if (request.ignore_value && !request.value.empty()) return refuse(Refusal::value_provided);
  if (request.ignore_lease && request.lease != 0) return refuse(Refusal::lease_provided);
  return {};
}

Result<void> check(const DeleteRangeRequest& request) {
  return check_keys(request.key, request.range_end);
}

Result<void> check(const TxnRequest& request, std::size_t operations_max) {
  std::size_t ranges = 0;
  RETURN_IF_ERROR(check_parts(request, operations_max, ranges));
  if (writes_twice(request.success) || writes_twice(request.failure)) {
    return refuse(Refusal::duplicate_key);
  }
  return {};
}

}  // namespace paxledger::etcd

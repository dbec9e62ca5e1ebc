#include "servers/etcd/service/txn_translation.hpp"

#include <algorithm>
#include <array>

#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/ranges.hpp"

namespace paxledger::etcd {
namespace {

bool changed_something(const ExecutedOperation& ran) {
  const kv::Step::Kind kind = ran.result->step.kind;
  return kind == kv::Step::Kind::put || (kind == kv::Step::Kind::remove && ran.result->count > 0);
}

ResponseOp response_of(const ExecutedOperation& ran) {
  std::vector<KeyValue> entries;
  for (const kv::Entry& entry : ran.result->decode_entries())
    entries.push_back(key_value_of(entry));
  if (const auto* const range = std::get_if<RangeRequest>(&ran.request->request)) {
    Selection selection(*range);
    for (KeyValue& entry : entries) selection.add(std::move(entry));
    return {selection.finish(ran.result->count)};
  }
  if (std::holds_alternative<DeleteRangeRequest>(ran.request->request)) {
    return {
        DeleteRangeResponse{{}, static_cast<std::int64_t>(ran.result->count), std::move(entries)}};
  }
  PutResponse put;
  if (!entries.empty()) put.prev_kv = std::move(entries.front());
  return {std::move(put)};
}

}  // namespace

kv::Condition condition_of(const Compare& compare) {
  using Target = kv::Condition::Target;
  using Relation = kv::Condition::Relation;
  constexpr std::array kRelations = {Relation::equal, Relation::greater, Relation::less,
                                     Relation::unequal};
  constexpr std::array kTargets = {Target::version, Target::created, Target::revision,
                                   Target::value, Target::lease};
  const std::array numbers = {compare.version, compare.create_revision, compare.mod_revision,
                              std::int64_t{0}, compare.lease};
  const auto target = static_cast<std::size_t>(compare.target);
  kv::Condition condition{kTargets.at(target),
                          kRelations.at(static_cast<std::size_t>(compare.result)),
                          keys_of(compare.key, compare.range_end),
                          static_cast<std::uint64_t>(numbers.at(target)), compare.value};
  if (numbers.at(target) >= 0 || condition.target == Target::lease) return condition;
  // The number is negative, so every revision and version is greater, and the result is constant.
  const bool holds =
      condition.relation == Relation::greater || condition.relation == Relation::unequal;
  return {Target::count, holds ? Relation::at_least : Relation::less, condition.keys, 0};
}

kv::Step step_of(const RequestOp& operation) {
  if (const auto* const put = std::get_if<PutRequest>(&operation.request)) {
    return {.kind = kv::Step::Kind::put,
            .keys = {put->key},
            .value = put->value,
            .previous = put->prev_kv,
            .lease = lease_of(put->lease)};
  }
  if (const auto* const remove = std::get_if<DeleteRangeRequest>(&operation.request)) {
    return {.kind = kv::Step::Kind::remove,
            .keys = keys_of(remove->key, remove->range_end),
            .previous = remove->prev_kv};
  }
  return Selection(std::get<RangeRequest>(operation.request)).step();
}

kv::Step empty_step() {
  static const std::string nothing = kv::TransactionWriter().encode();
  return {.kind = kv::Step::Kind::transaction, .value = nothing};
}

std::string encode_txn(const TxnRequest& request,
                       const std::function<kv::Step(const RequestOp&)>& step) {
  kv::TransactionWriter writer;
  for (const Compare& compare : request.compare) writer.when(condition_of(compare));
  for (const auto* const list : {&request.success, &request.failure}) {
    for (const RequestOp& operation : *list) {
      const auto* const nested = std::get_if<TxnRequest>(&operation.request);
      const std::string bytes = nested == nullptr ? std::string() : encode_txn(*nested, step);
      const kv::Step each = nested == nullptr
                                ? step(operation)
                                : kv::Step{.kind = kv::Step::Kind::transaction, .value = bytes};
      if (list == &request.success) {
        writer.then(each);
      } else {
        writer.otherwise(each);
      }
    }
  }
  return writer.encode();
}

void follow(const TxnRequest& request, const kv::StepResult& result, TxnResponse& response,
            BranchPath& path) {
  path.choices.emplace_back(&request, result.succeeded);
  response.succeeded = result.succeeded;
  const std::vector<RequestOp>& list = result.succeeded ? request.success : request.failure;
  response.responses.resize(list.size());
  for (std::size_t i = 0; i < list.size(); ++i) {
    ResponseOp& place = response.responses[i];
    if (const auto* const nested = std::get_if<TxnRequest>(&list[i].request)) {
      follow(*nested, result.results.at(i), place.response.emplace<TxnResponse>(), path);
    } else {
      path.operations.push_back({&list[i], &place, &result.results.at(i)});
    }
  }
}

void fill_responses(const std::vector<ExecutedOperation>& operations, Revision revision) {
  const auto first_change = std::ranges::find_if(operations, changed_something);
  for (auto ran = operations.begin(); ran != operations.end(); ++ran) {
    if (ran->response->response.index() == 0) *ran->response = response_of(*ran);
    const bool is_earlier = ran < first_change && first_change != operations.end();
    const ResponseHeader header{.revision = signed_of(revision) - (is_earlier ? 1 : 0)};
    std::visit(
        [&header]([[maybe_unused]] auto& response) {
          if constexpr (requires { response.header; }) response.header = header;
        },
        ran->response->response);
  }
}

}  // namespace paxledger::etcd

// Most transactions are one command. Those that keep a value or a lease, read an old state or read
// very much are planned: a read finds their path through the branches, and the command that follows
// writes only if that path and what it keeps are still the same.
#include "servers/etcd/service/writes.hpp"

#include <algorithm>
#include <ranges>

#include "base/prng.hpp"
#include "base/try.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/txn_translation.hpp"

namespace paxledger::etcd {
namespace {

using Holds = bool (*)(const RequestOp&);

bool any_operation(const TxnRequest& request, Holds holds) {
  const auto has = [holds](const RequestOp& each) {
    const auto* const nested = std::get_if<TxnRequest>(&each.request);
    return nested == nullptr ? holds(each) : any_operation(*nested, holds);
  };
  return std::ranges::any_of(request.success, has) || std::ranges::any_of(request.failure, has);
}

bool is_write(const RequestOp& operation) {
  return !std::holds_alternative<RangeRequest>(operation.request);
}
bool keeps_something(const RequestOp& operation) {
  const auto* const put = std::get_if<PutRequest>(&operation.request);
  return put != nullptr && (put->ignore_value || put->ignore_lease);
}
bool reads_old_state(const RequestOp& operation) {
  const auto* const range = std::get_if<RangeRequest>(&operation.request);
  return range != nullptr && range->revision > 0;
}

kv::Step planning_step(const RequestOp& operation) {
  if (!keeps_something(operation)) return empty_step();
  const auto& put = std::get<PutRequest>(operation.request);
  return {.keys = {put.key}, .keys_only = !put.ignore_value};
}

// Encodes the operations of a path as one list, inside of one transaction for each of its choices.
Result<std::string> encode_path(const BranchPath& path) {
  kv::TransactionWriter steps;
  for (const ExecutedOperation& ran : path.operations) {
    kv::Step step = reads_old_state(*ran.request) ? empty_step() : step_of(*ran.request);
    if (keeps_something(*ran.request)) {
      const auto& put = std::get<PutRequest>(ran.request->request);
      const std::vector<kv::Entry> found = ran.result->decode_entries();
      if (found.empty()) return refuse(Refusal::key_not_found);
      steps.when({.keys = step.keys, .number = found[0].revision.value()});
      if (put.ignore_value) step.value = found[0].value;
      if (put.ignore_lease) step.lease = found[0].lease;
    }
    steps.then(step);
  }
  std::string bytes = steps.encode();
  for (const auto& [request, succeeded] : std::views::reverse(path.choices)) {
    if (request->compare.empty()) continue;
    kv::TransactionWriter choice;
    for (const Compare& compare : request->compare) choice.when(condition_of(compare));
    const kv::Step inner{.kind = kv::Step::Kind::transaction, .value = bytes};
    bytes = (succeeded ? choice.then(inner) : choice.otherwise(inner)).encode();
  }
  return bytes;
}

// Returns the results of the list that encode_path() made, or null if it did not run.
const kv::StepResult* results_of_path(const BranchPath& path, const kv::StepResult& outermost) {
  const kv::StepResult* result = &outermost;
  for (const auto& [request, succeeded] : path.choices) {
    if (request->compare.empty()) continue;
    if (result->succeeded != succeeded) return nullptr;
    result = &result->results.at(0);
  }
  return result->succeeded ? result : nullptr;
}

// Reads the old states of a path; with `reads_all`, also the one at `planned`.
Async<Result<void>> read_ranges(Context& context, const BranchPath& path, Revision planned,
                                bool reads_all) {
  std::optional<Present> present;
  for (const ExecutedOperation& ran : path.operations) {
    const bool is_old = reads_old_state(*ran.request);
    if (!is_old && !reads_all) continue;
    const auto& range = std::get<RangeRequest>(ran.request->request);
    const ViewOptions options{.is_local = true,
                              .revision = is_old ? revision_of(range.revision) : planned,
                              .caller = &context.call};
    if (is_old && !present) {
      CO_ASSIGN_OR_RETURN(found, co_await context.backend.present(false, nullptr, &context.call));
      present = Present{planned, found.compacted};
    }
    if (is_old && !present->check(*options.revision)) co_return present->check(*options.revision);
    CO_ASSIGN_OR_RETURN(response, co_await read_range(context, range, options));
    ran.response->response = std::move(response);
  }
  co_return {};
}

// Returns nothing if the state changed between the plan and the command.
Async<Result<std::optional<TxnResponse>>> try_planned(Context& context, const TxnRequest& request) {
  Backend& backend = context.backend;
  const SharedBytes question(encode_txn(request, planning_step));
  const ViewOptions newest{.caller = &context.call};
  const client::Outcome answer = co_await backend.view(question, newest);
  if (!answer.ok()) co_return answer.error();
  CO_ASSIGN_OR_RETURN(plan, kv::decode_results(question.view(), answer.value.view()));
  std::optional<TxnResponse> response(std::in_place);
  BranchPath path;
  follow(request, plan, *response, path);

  const bool writes = std::ranges::any_of(
      path.operations, [](const ExecutedOperation& ran) { return is_write(*ran.request); });
  CO_ASSIGN_OR_RETURN(command, writes ? encode_path(path) : std::string());
  CO_RETURN_IF_ERROR(co_await read_ranges(context, path, answer.revision, !writes));
  Revision revision = answer.revision;
  if (writes) {
    const client::Outcome outcome = co_await context.commit(command);
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(results, kv::decode_results(command, outcome.value.view()));
    const kv::StepResult* const list = results_of_path(path, results);
    if (list == nullptr) co_return std::optional<TxnResponse>();
    for (std::size_t i = 0; i < path.operations.size(); ++i)
      path.operations[i].result = &list->results.at(i);
    revision = outcome.revision;
    fill_responses(path.operations, revision);
  } else {
    fill_responses(path.operations, revision);
  }
  response->header = backend.header(revision);
  co_return response;
}

Async<Result<TxnResponse>> run_planned(Context& context, const TxnRequest& request) {
  Loop& loop = context.backend.loop();
  const Instant until = loop.now() + std::chrono::seconds(7);
  Prng chance(Seed{reinterpret_cast<std::uintptr_t>(&context)});
  for (std::uint64_t attempts = 1; context.call.is_open() && loop.now() < until; ++attempts) {
    CO_ASSIGN_OR_RETURN(response, co_await try_planned(context, request));
    if (response) co_return std::move(*response);
    context.share.shrink_to(0);
    const Duration wait =
        std::chrono::milliseconds(chance.below(std::min<std::uint64_t>(2 * attempts, 50)));
    co_await pause_for(loop, wait);
  }
  co_return refuse(Refusal::too_many_requests);
}

Async<Result<TxnResponse>> run_txn(Context& context, const TxnRequest& request) {
  if (any_operation(request, keeps_something) || any_operation(request, reads_old_state)) {
    co_return co_await run_planned(context, request);
  }
  const std::string command = encode_txn(request, step_of);
  const bool writes = may_write(request);
  const SharedBytes reads = writes ? SharedBytes() : SharedBytes::copy_of(command);
  const ViewOptions options{.is_local = is_serializable(request), .caller = &context.call};
  auto sent = writes ? context.commit(command) : context.backend.view(reads, options);
  const client::Outcome outcome = co_await std::move(sent);
  if (outcome.reason == Reason::too_many_keys_read ||
      outcome.reason == Reason::too_many_bytes_read) {
    co_return co_await run_planned(context, request);
  }
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(results, kv::decode_results(command, outcome.value.view()));
  TxnResponse response{context.backend.header(outcome.revision)};
  BranchPath path;
  follow(request, results, response, path);
  fill_responses(path.operations, outcome.revision);
  co_return response;
}

template <class Answer, class Write>
Async<Result<Answer>> run_as_txn(Context& context, Write& write) {
  TxnRequest request;
  request.success.emplace_back().request = std::move(write);
  auto response = co_await run_txn(context, request);
  write = std::get<Write>(std::move(request.success[0].request));
  if (!response) co_return response.error();
  auto answer = std::get<Answer>(std::move(response->responses.at(0).response));
  answer.header = response->header;
  co_return answer;
}

}  // namespace

bool may_write(const TxnRequest& request) {
  return any_operation(request, is_write);
}

bool is_serializable(const TxnRequest& request) {
  return !request.success.empty() && !any_operation(request, [](const RequestOp& operation) {
    const auto* const range = std::get_if<RangeRequest>(&operation.request);
    return range == nullptr || !range->serializable;
  });
}

Async<Result<PutResponse>> serve(Context& context, PutRequest& request) {
  if (request.lease != 0 || request.prev_kv || request.ignore_value || request.ignore_lease) {
    co_return co_await run_as_txn<PutResponse>(context, request);
  }
  const kv::Operation put = kv::Put{request.key, request.value};
  const client::Outcome outcome = co_await context.execute(put);
  if (!outcome.ok()) co_return outcome.error();
  co_return PutResponse{context.backend.header(outcome.revision)};
}

Async<Result<DeleteRangeResponse>> serve(Context& context, DeleteRangeRequest& request) {
  return run_as_txn<DeleteRangeResponse>(context, request);
}

Async<Result<TxnResponse>> serve(Context& context, const TxnRequest& request) {
  return run_txn(context, request);
}

Async<Result<CompactionResponse>> serve(Context& context, const CompactionRequest& request) {
  if (request.revision < 0) co_return refuse(Refusal::compacted);
  const kv::Operation compact = kv::Compact{revision_of(request.revision)};
  const client::Outcome outcome = co_await context.execute(compact);
  if (outcome.reason == Reason::fronts_changed) co_return outcome.error();
  if (outcome.code == ErrorCode::compare_failed) co_return refuse(Refusal::compacted);
  if (outcome.code == ErrorCode::not_found) co_return refuse(Refusal::future_revision);
  if (!outcome.ok()) co_return outcome.error();
  co_return CompactionResponse{context.backend.header(outcome.revision)};
}

}  // namespace paxledger::etcd

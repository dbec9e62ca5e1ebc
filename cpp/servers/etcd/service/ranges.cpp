#include "servers/etcd/service/ranges.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/service/errors.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/range_reader.hpp"

namespace paxledger::etcd {
namespace {

using SortOrder = RangeRequest::SortOrder;
using SortTarget = RangeRequest::SortTarget;

// A bound of 0 means that there is no bound.
bool is_between(std::int64_t least, std::int64_t number, std::int64_t most) {
  return (least == 0 || number >= least) && (most == 0 || number <= most);
}

bool precedes(const KeyValue& a, const KeyValue& b, SortTarget target) {
  if (target == SortTarget::version) return a.version < b.version;
  if (target == SortTarget::create) return a.create_revision < b.create_revision;
  if (target == SortTarget::mod) return a.mod_revision < b.mod_revision;
  return a.value < b.value;
}

// etcd leaves the lease in where it had to read the values.
void keep_only_keys(std::vector<KeyValue>& entries, SortTarget target) {
  for (KeyValue& entry : entries) {
    entry.value = std::string();
    if (target != SortTarget::value) entry.lease = 0;
  }
}

// Which state to read. `present` is set if that is not the newest.
struct Moment {
  ViewOptions options;
  std::optional<Revision> present;
};

Async<Result<Moment>> find_moment(Context& context, const RangeRequest& request) {
  Backend& backend = context.backend;
  Moment moment{{.is_local = request.serializable, .caller = &context.call}};
  if (request.revision <= 0) co_return moment;
  moment.options.revision = revision_of(request.revision);
  // The revision may come from another front.
  const bool is_local = request.serializable && *moment.options.revision <= backend.newest();
  CO_ASSIGN_OR_RETURN(present, co_await backend.present(is_local, nullptr, &context.call));
  CO_RETURN_IF_ERROR(present.check(*moment.options.revision));
  moment.options.is_local = true;  // an old state is the same at every node
  moment.present = present.revision;
  co_return moment;
}

}  // namespace

Selection::Selection(const RangeRequest& request)
    : request_(&request),
      limit_(static_cast<std::size_t>(std::max<std::int64_t>(request.limit, 0))),
      filters_(request.min_mod_revision != 0 || request.max_mod_revision != 0 ||
               request.min_create_revision != 0 || request.max_create_revision != 0),
      sorts_(request.sort_target != SortTarget::key),
      descends_(request.sort_order == SortOrder::descend) {}

kv::Step Selection::step() const {
  kv::Step get{.keys = keys_of(request_->key, request_->range_end),
               .reverse = descends_ && !sorts_,
               .keys_only = request_->keys_only && request_->sort_target != SortTarget::value,
               .count = true};
  if (limit_ != 0 && !filters_ && !sorts_) {
    get.limit = static_cast<std::uint32_t>(std::min<std::size_t>(limit_, kv::kNoLimit));
  }
  if (request_->count_only) get.limit = 0;
  return get;
}

void Selection::add(KeyValue entry) {
  const RangeRequest& request = *request_;
  if (!is_between(request.min_mod_revision, entry.mod_revision, request.max_mod_revision) ||
      !is_between(request.min_create_revision, entry.create_revision,
                  request.max_create_revision)) {
    return;
  }
  ++passed_;
  bytes_ += bytes_of(entry);
  entries_.push_back(std::move(entry));
  if (limit_ != 0 && entries_.size() / 2 > limit_ + 8) sort_and_cut();
}

// Equal entries stay in the order of their keys.
void Selection::sort_and_cut() {
  if (sorts_) {
    std::ranges::stable_sort(entries_, [this](const KeyValue& a, const KeyValue& b) {
      return precedes(descends_ ? b : a, descends_ ? a : b, request_->sort_target);
    });
  }
  while (limit_ != 0 && entries_.size() > limit_) {
    bytes_ -= bytes_of(entries_.back());
    entries_.pop_back();
  }
}

void Selection::shorten(std::size_t bytes_max) {
  invariant(is_page(), "only a reply that the client can continue is shortened");
  while (bytes_ > bytes_max && entries_.size() > 1) {
    bytes_ -= bytes_of(entries_.back());
    entries_.pop_back();
  }
}

RangeResponse Selection::finish(std::uint64_t count) {
  RangeResponse response{.count = static_cast<std::int64_t>(count)};
  if (request_->count_only) return response;
  sort_and_cut();
  if (request_->keys_only) keep_only_keys(entries_, request_->sort_target);
  response.more = (filters_ ? passed_ : count) > entries_.size();
  response.kvs = std::move(entries_);
  return response;
}

Result<void> check(const RangeRequest& request) {
  RETURN_IF_ERROR(check_keys(request.key, request.range_end));
  if (request.sort_order < SortOrder::none || request.sort_order > SortOrder::descend ||
      request.sort_target < SortTarget::key || request.sort_target > SortTarget::value) {
    return refuse(Refusal::invalid_sort);
  }
  return {};
}

Async<Result<RangeResponse>> read_range(Context& context, const RangeRequest& request,
                                        const ViewOptions& options) {
  Selection selection(request);
  RangeReader reader(context.backend, selection.step(), options);
  for (std::size_t held = 0; !reader.has_ended() && !selection.is_complete();) {
    // A call for a lock reads once more after it has closed, to leave the line.
    if (!context.call.is_open() && !lasts(context.call.method()))
      co_return refuse(Refusal::timed_out);
    CO_ASSIGN_OR_RETURN(page, co_await reader.next());
    for (KeyValue& entry : page) selection.add(std::move(entry));
    if (selection.bytes() <= held) continue;
    if (context.share.grow(selection.bytes() - held)) {
      held = selection.bytes();
      continue;
    }
    // Keep only half: a reply with all that fits would leave other calls no room until it is read.
    if (selection.is_page()) selection.shorten(held / 2);
    if (selection.bytes() <= held || context.share.grow(selection.bytes() - held)) break;
    co_return refuse(Refusal::no_memory);
  }
  RangeResponse response = selection.finish(reader.count());
  response.header = context.backend.header(reader.revision());
  co_return response;
}

Async<Result<RangeResponse>> serve(Context& context, const RangeRequest& request) {
  CO_ASSIGN_OR_RETURN(moment, co_await find_moment(context, request));
  moment.options.rules = context.rules.get();
  context.is_confirmed = !moment.present || context.rules == context.backend.rules();
  auto response = co_await read_range(context, request, moment.options);
  if (response && moment.present) response->header.revision = signed_of(*moment.present);
  co_return response;
}

Async<Result<void>> serve_range_stream(Context& context, Stream& stream) {
  Backend& backend = context.backend;
  const bool is_asked = co_await stream.await_request();
  if (!is_asked) co_return refuse(Refusal::empty_key);
  const auto request = stream.take<RangeRequest>();
  CO_RETURN_IF_ERROR(check(request));
  const Selection selection(request);
  if (!selection.is_by_rising_keys()) co_return refuse(Refusal::stream_sorted);
  if (selection.filters()) co_return refuse(Refusal::stream_filtered);
  const Request asked = request;
  CO_RETURN_IF_ERROR(co_await admit_now(context, asked));
  CO_ASSIGN_OR_RETURN(moment, co_await find_moment(context, request));

  const kv::Step get = selection.step();
  RangeReader reader(backend, get, moment.options);
  for (std::uint64_t sent = 0; !reader.has_ended();) {
    const bool is_open = co_await stream.await_room();
    if (!is_open) break;
    CO_ASSIGN_OR_RETURN(page, co_await reader.next());
    RangeResponse chunk{.kvs = std::move(page)};
    chunk.kvs.resize(std::min<std::uint64_t>(chunk.kvs.size(), get.limit - sent));
    if (request.keys_only) keep_only_keys(chunk.kvs, request.sort_target);
    sent += chunk.kvs.size();
    if (reader.has_ended()) {
      chunk.header = backend.header(moment.present.value_or(reader.revision()));
      chunk.more = !request.count_only && sent < reader.count();
      chunk.count = static_cast<std::int64_t>(reader.count());
    }
    if (reader.has_ended() || !chunk.kvs.empty())
      stream.call().send(RangeStreamResponse{std::move(chunk)});
  }
  co_return {};
}

}  // namespace paxledger::etcd

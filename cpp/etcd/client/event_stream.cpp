// EventStream of etcd/client/client.hpp.
#include <utility>

#include "etcd/api/protobuf_decoder.hpp"
#include "etcd/client/client.hpp"
#include "etcd/client/errors.hpp"

namespace paxledger::etcd {
namespace {

// The front keeps the events of a WatchResponse encoded. This view decodes them instead.
struct DecodedWatchResponse {
  WatchResponse& response;
  std::vector<Event>& events;
};

void fields(DecodedWatchResponse& view, const auto& visit) {
  etcd::fields(view.response, [&]<class T>(const Field& field, T& member) {
    if constexpr (IsRepeated<T>) {
      visit(field, view.events);
    } else {
      visit(field, member);
    }
  });
}

}  // namespace

Result<std::optional<EventStream::Batch>> EventStream::next(Deadline deadline) {
  const auto failure = [this](const Error& error) {
    return Error{error.code, "etcd at " + url_ + ": " + error.message, error.reason};
  };
  const auto received = call_->next(deadline);
  if (!received) return failure(received.error());
  if (!*received) return std::optional<Batch>();
  const GrpcCall::Piece& piece = **received;
  if (piece.status && piece.status->code == Code::resource_exhausted) {
    return failure({ErrorCode::too_large, piece.status->message});
  }
  if (piece.status) return failure(unreachable("the watch has ended: " + piece.status->message));

  Batch batch;
  DecodedWatchResponse view{response_, batch.events};
  if (!decode_response(piece.fields, view)) return failure(malformed_answer());
  if (!piece.ends_message) return std::optional(std::move(batch));

  const WatchResponse response = std::exchange(response_, {});
  if (response.compact_revision != 0) {
    return failure({ErrorCode::pruned, "it has compacted the next revisions"});
  }
  if (response.canceled) {
    return failure(unreachable("the watch has ended: " + printable(response.cancel_reason, 512)));
  }
  batch.is_complete = !response.fragment;
  return std::optional(std::move(batch));
}

}  // namespace paxledger::etcd

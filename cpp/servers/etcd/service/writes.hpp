// Put, DeleteRange, Txn and Compact.
#pragma once

#include "servers/etcd/service/ranges.hpp"

namespace paxledger::etcd {

// Returns whether some branch has a put or a delete.
[[nodiscard]] bool may_write(const TxnRequest& request);
// Returns whether any node may answer it alone.
[[nodiscard]] bool is_serializable(const TxnRequest& request);

// A put and a delete borrow the bytes of their requests.
Async<Result<PutResponse>> serve(Context& context, PutRequest& request);
Async<Result<DeleteRangeResponse>> serve(Context& context, DeleteRangeRequest& request);
Async<Result<TxnResponse>> serve(Context& context, const TxnRequest& request);
Async<Result<CompactionResponse>> serve(Context& context, const CompactionRequest& request);

}  // namespace paxledger::etcd

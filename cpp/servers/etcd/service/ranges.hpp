// The calls Range and RangeStream.
//
// A node answers with one page at a time, but Range has a single reply. So the front reads pages of
// one revision (range_reader.hpp), and collects them within its memory limit (memory.hpp).
// RangeStream sends each page as it arrives.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/kv/transactions/transaction.hpp"
#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

// Nodes read in the order of the keys. This applies the other orders, the filters and the limit.
class Selection {
 public:
  explicit Selection(const RangeRequest& request);

  // Returns what to ask the nodes for.
  [[nodiscard]] kv::Step step() const;
  // Takes entries in the order of that step.
  void add(KeyValue entry);
  [[nodiscard]] bool is_complete() const { return !sorts_ && limit_ != 0 && passed_ > limit_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Returns whether the client reads page by page, and can continue after any key.
  [[nodiscard]] bool is_page() const { return limit_ != 0 && !sorts_; }
  // Drops the last entries, but keeps one. Precondition: is_page().
  void shorten(std::size_t bytes_max);
  // Builds the response, without its header. `count` is the number of all keys in the range.
  [[nodiscard]] RangeResponse finish(std::uint64_t count);

  [[nodiscard]] bool filters() const { return filters_; }
  [[nodiscard]] bool is_by_rising_keys() const { return !sorts_ && !descends_; }

 private:
  void sort_and_cut();

  const RangeRequest* request_;
  std::size_t limit_;  // 0: none
  bool filters_;
  bool sorts_;
  bool descends_;
  std::vector<KeyValue> entries_;
  std::size_t bytes_ = 0;
  std::size_t passed_ = 0;  // entries that have passed the filters
};

[[nodiscard]] Result<void> check(const RangeRequest& request);

// Reads the state that `options` names, and ignores the revision in the request.
Async<Result<RangeResponse>> read_range(Context& context, const RangeRequest& request,
                                        const ViewOptions& options);
Async<Result<RangeResponse>> serve(Context& context, const RangeRequest& request);
Async<Result<void>> serve_range_stream(Context& context, Stream& stream);

}  // namespace paxledger::etcd

// Reads a range of one state, page by page.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/transactions/transaction.hpp"
#include "servers/etcd/service/backend.hpp"

namespace paxledger::etcd {

class RangeReader {
 public:
  // `get` says which keys to read, and how. `options.revision` must not be in the future.
  RangeReader(Backend& backend, const kv::Step& get, const ViewOptions& options);

  // Reads the next page, which may be empty. The first page fixes the revision of the others.
  // Precondition: !has_ended().
  Async<Result<std::vector<KeyValue>>> next();

  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // revision() and count() are known after the first page.
  [[nodiscard]] Revision revision() const { return *scanned_.revision; }
  [[nodiscard]] std::uint64_t count() const { return *count_; }

 private:
  [[nodiscard]] SharedBytes next_request() const;

  Backend* backend_;
  kv::Step get_;  // without its keys
  kv::KeyRange rest_;
  bool is_one_key_;
  ViewOptions scanned_;
  std::optional<std::uint64_t> count_;
  std::uint64_t taken_ = 0;
  bool has_ended_ = false;
};

}  // namespace paxledger::etcd

// Reads a range of one state, page by page.
//
// Nodes scan only recent states. For an older one, the reader takes the changes since then from the
// history, and undoes them on a recent state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "etcd/service/backend.hpp"
#include "kv/transactions/transaction.hpp"

namespace paxledger::etcd {

class RangeReader {
 public:
  // `get`: a step that counts. `options.revision` must not be in the future.
  RangeReader(Backend& backend, Call& call, const kv::Step& get, const ViewOptions& options);

  // Perhaps none. All pages together may have more than the limit. Precondition: !has_ended().
  Async<Result<std::vector<KeyValue>>> next();

  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // These two are known after the first page.
  [[nodiscard]] Revision revision() const { return *revision_; }
  [[nodiscard]] std::uint64_t count() const { return *count_; }

 private:
  struct Undone {
    std::optional<KeyValue> then;  // at revision_
    bool exists = false;           // in the state that is scanned
  };

  [[nodiscard]] SharedBytes next_request() const;
  Async<Result<void>> undo_changes();
  [[nodiscard]] std::vector<KeyValue> take(const std::vector<kv::Entry>& entries, bool more);

  Backend* backend_;
  kv::Step get_;  // without its keys
  kv::KeyRange rest_;
  bool is_one_key_;
  ViewOptions scanned_;
  std::optional<Revision> revision_;
  std::optional<std::uint64_t> count_;
  std::uint64_t taken_ = 0;
  bool has_ended_ = false;
  std::map<std::string, Undone, std::less<>> undone_;  // keys of rest_
  Memory::Share share_;
};

}  // namespace paxledger::etcd

// Transactions, batches of puts and outcomes, between Python and their bytes.
#pragma once

#include <pybind11/pybind11.h>

#include <optional>
#include <string>
#include <utility>

#include "client/keys/put_batch.hpp"

namespace paxledger::bindings {

// Takes (key, value) pairs from a Python iterator, one batch after the other. With the GIL.
class PutSource {
 public:
  // `convert(pair)` gives the bytes of both. With `is_raw`, a value that is bytes or str
  // needs no conversion.
  PutSource(pybind11::iterator items, pybind11::function convert, bool is_raw)
      : items_(std::move(items)), convert_(std::move(convert)), is_raw_(is_raw) {}

  // Returns the size of the next batch; 0 at the end. Raises what the iterator raises.
  std::size_t fill();
  [[nodiscard]] client::PutBatch& batch() { return batch_; }

 private:
  [[nodiscard]] bool add(const pybind11::handle& item);

  pybind11::object items_;
  pybind11::function convert_;
  bool is_raw_;
  client::PutBatch batch_;
  std::optional<std::pair<std::string, std::string>> waiting_;  // for the next batch
};

void define_transactions(pybind11::module_& module);

}  // namespace paxledger::bindings

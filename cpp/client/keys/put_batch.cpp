#include "client/keys/put_batch.hpp"

#include <functional>
#include <utility>

#include "base/try.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {

Result<bool> PutBatch::add(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(check_sizes(key, value));
  if (count_ > 0 && (count_ == kPutsMax || puts_.size() + key.size() + value.size() > kBytesMax)) {
    return false;
  }
  const std::size_t hash = std::hash<std::string_view>()(key) | 1;
  std::size_t slot = hash / 2 % hashes_.size();
  for (; hashes_[slot] != 0; slot = (slot + 1) % hashes_.size()) {
    if (hashes_[slot] == hash) return false;
  }
  hashes_[slot] = hash;
  if (count_++ == 0) {
    first_key_ = key;
    first_value_ = value;
  }
  puts_.then({kv::Step::Kind::put, {key}, value});
  return true;
}

void PutBatch::send(Client& client, const CallOptions& call, Client::Callback done,
                    const std::vector<Guard>& guards) {
  const PutBatch full = std::exchange(*this, {});
  if (!guards.empty()) {
    return commit(client, full.puts_.encode(), {.guards = guards}, call,
                  [done = std::move(done)](ReceiptOutcome end) { done(std::move(end.put)); });
  }
  if (full.count_ == 1) {
    return client.execute(kv::Put{full.first_key_, full.first_value_}, call, std::move(done));
  }
  client.commit(full.puts_.encode(), call, std::move(done));
}

}  // namespace paxledger::client

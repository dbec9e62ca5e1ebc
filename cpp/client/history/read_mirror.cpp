#include "client/history/read_mirror.hpp"

#include "client/keys/reads.hpp"

namespace paxledger::client {

void read_mirror(Client& client, const CallOptions& call, const Done<MirrorView>& done) {
  const auto decode = [done](const Result<Entries>& found) {
    if (!found) return done(found.error());
    const auto value_of = [&found](std::string_view key) {
      for (const auto& item : found->items) {
        if (item && item->key.view() == key) return item->value.view();
      }
      return std::string_view();
    };
    done(MirrorView{kv::MirrorState::parse(value_of), found->revision});
  };
  const auto& keys = kv::MirrorState::kKeys;
  get_many(client, {keys.begin(), keys.end()}, kv::Consistency::linearizable, {}, call, decode);
}

Result<MirrorView> read_mirror(Client& client) {
  return await<Result<MirrorView>>([&](const auto& done) { read_mirror(client, {}, done); });
}

}  // namespace paxledger::client

#include "client/history/cluster_marks.hpp"

#include "client/keys/reads.hpp"
#include "core/kv/commands/compaction.hpp"

namespace paxledger::client {

void read_cluster_marks(Client& client, const CallOptions& call, const Done<ClusterMarks>& done) {
  std::vector keys{std::string(kv::kOriginKey), std::string(kv::kCompactionPrefix)};
  const auto decode = [done](const Result<Entries>& found) {
    if (!found) return done(found.error());
    const auto value = [&found](std::size_t index) {
      const auto& item = found->items[index];
      return item ? item->value.view() : std::string_view();
    };
    done(ClusterMarks{kv::Origin::parse(value(0)), kv::parse_compaction(value(1))});
  };
  get_many(client, std::move(keys), kv::Consistency::linearizable, {}, call, decode);
}

}  // namespace paxledger::client

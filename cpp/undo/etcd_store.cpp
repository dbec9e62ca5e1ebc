#include "undo/etcd_store.hpp"

#include <utility>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "servers/mirror/clock.hpp"

namespace paxledger::undo {
namespace {

using MaybeObject = std::optional<kube::StoredObject>;

MaybeObject version_of(const std::optional<kv::ScanItem>& item) {
  if (!item) return std::nullopt;
  return kube::StoredObject{item->value, item->revision};
}

class EtcdStore final : public kube::Store {
 public:
  explicit EtcdStore(EtcdStoreParts parts) : parts_(std::move(parts)) {}

  Result<Revision> revision_at(const kv::Moment& moment) override {
    if (moment.is_present()) return parts_.etcd->revision();
    RETURN_IF_ERROR(await_past());
    return parts_.past->revision_at(moment);
  }

  Result<void> check_known(const kv::KeyRange& range, Revision revision) override {
    RETURN_IF_ERROR(await_past());
    return parts_.past->check_known(range, revision);
  }

  Result<std::vector<MaybeObject>> get_many(std::vector<std::string> keys) override {
    ASSIGN_OR_RETURN(state, parts_.etcd->read(keys));
    std::vector<MaybeObject> versions;
    versions.reserve(keys.size());
    for (const auto& item : state.items) versions.push_back(version_of(item));
    return versions;
  }

  Result<MaybeObject> get_at(const std::string& key, Revision revision) override {
    if (!parts_.past) {
      ASSIGN_OR_RETURN(item, get_item(key, revision));
      return version_of(item);
    }
    RETURN_IF_ERROR(await_past());
    return parts_.past->get_at(key, revision);
  }

  Result<void> scan(kv::KeyRange range, std::optional<Revision> revision,
                    const ItemVisitor& visit) override {
    if (revision == Revision(0)) return {};  // etcd would take that for the present.
    if (!revision || !parts_.past) {
      RETURN_IF_ERROR(parts_.etcd->scan(range, revision, visit));
      return {};
    }
    RETURN_IF_ERROR(await_past());
    return parts_.past->scan(std::move(range), revision, visit);
  }

  Result<kv::PastPage> history(const kv::PastQuery& query) override {
    RETURN_IF_ERROR(await_past());
    return parts_.past->history(query);
  }

  Result<void> diff(const kv::KeyRange& range, Revision since, Revision until,
                    const DifferenceVisitor& visit) override {
    RETURN_IF_ERROR(await_past());
    return parts_.past->diff(range, since, until, visit);
  }

  kube::Commit commit(const std::vector<kube::Write>& writes) override {
    return parts_.commit(writes);
  }

  [[nodiscard]] Timestamp now() const override { return os::wall_now(); }

  Result<void> pause(Duration duration) override {
    return kube::pause_unless_stopped(duration, parts_.stop);
  }

 private:
  Result<void> await_past() const {
    if (!parts_.past) return Error{ErrorCode::pruned, "etcd has no history without a mirror"};
    return parts_.await_past();
  }

  EtcdStoreParts parts_;
};

}  // namespace

std::unique_ptr<kube::Store> etcd_store(EtcdStoreParts parts) {
  return std::make_unique<EtcdStore>(std::move(parts));
}

}  // namespace paxledger::undo

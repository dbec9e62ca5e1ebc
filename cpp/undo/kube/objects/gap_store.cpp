#include "undo/kube/objects/gap_store.hpp"

#include <utility>

#include "base/try.hpp"

namespace paxledger::kube {
namespace {

class GapStore final : public Store {
 public:
  GapStore(std::unique_ptr<Store> store, kv::Gaps gaps)
      : store_(std::move(store)), gaps_(std::move(gaps)) {}

  Result<Revision> revision_at(const kv::Moment& moment) override {
    if (const auto gap = gap_of(moment)) return gap->after;
    return store_->revision_at(moment);
  }

  Result<void> check_known(const kv::KeyRange& range, Revision revision) override {
    return store_->check_known(range, before_gap(revision));
  }

  Result<std::vector<std::optional<StoredObject>>> get_many(
      std::vector<std::string> keys) override {
    return store_->get_many(std::move(keys));
  }

  // What was deleted within a gap is absent in all of it. Otherwise a volume would seem to have
  // gone while its claim still protected its disk.
  Result<std::optional<StoredObject>> get_at(const std::string& key, Revision revision) override {
    const auto gap = gap_of({revision, {}});
    if (!gap) return store_->get_at(key, revision);
    ASSIGN_OR_RETURN(last, store_->get_item(key, gap->until));
    if (last && last->revision <= revision) {
      return std::optional(StoredObject{last->value, last->revision});
    }
    if (!last || last->created > gap->after) return std::optional<StoredObject>();
    return store_->get_at(key, gap->after);
  }

  Result<void> scan(kv::KeyRange range, std::optional<Revision> revision,
                    const ItemVisitor& visit) override {
    if (revision) revision = before_gap(*revision);
    return store_->scan(std::move(range), revision, visit);
  }

  Result<kv::PastPage> history(const kv::PastQuery& query) override {
    return store_->history(query);
  }

  Result<void> diff(const kv::KeyRange& range, Revision since, Revision until,
                    const DifferenceVisitor& visit) override {
    const auto gap = gap_of({until, {}});
    return store_->diff(range, before_gap(since), gap ? gap->until : until, visit);
  }

  Commit commit(const std::vector<Write>& writes) override { return store_->commit(writes); }
  [[nodiscard]] Timestamp now() const override { return store_->now(); }
  Result<void> pause(Duration duration) override { return store_->pause(duration); }

 private:
  // Only a gap with a known state at each end can be crossed.
  [[nodiscard]] std::optional<kv::Gap> gap_of(const kv::Moment& moment) const {
    const auto gap = gaps_.find(moment);
    return gap && !gap->is_first_copy() && !gap->is_open() ? gap : std::nullopt;
  }

  [[nodiscard]] Revision before_gap(Revision revision) const {
    const auto gap = gap_of({revision, {}});
    return gap ? gap->after : revision;
  }

  std::unique_ptr<Store> store_;
  kv::Gaps gaps_;
};

}  // namespace

std::unique_ptr<Store> across_gaps(std::unique_ptr<Store> store, kv::Gaps gaps) {
  if (gaps.all.empty()) return store;
  return std::make_unique<GapStore>(std::move(store), std::move(gaps));
}

}  // namespace paxledger::kube

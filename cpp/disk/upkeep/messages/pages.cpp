#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {

kv::Tree entries_below(kv::Tree tree, std::string_view prefix) {
  kv::NodePointer top = tree.cut(kv::KeyRange::of_prefix(prefix));
  return top.get() == nullptr ? kv::Tree() : kv::Tree(std::move(top));
}

void for_each_run(const kv::Tree& tree, const RunVisitor& visit) {
  for (auto cursor = tree.seek(kv::kRunsPrefix); const auto entry = cursor.next();) {
    if (!entry->key.starts_with(kv::kRunsPrefix)) return;
    const std::string_view list = kv::list_of_page(entry->key);
    for (const kv::Run& run : kv::RunPage::of(*entry).runs) visit(list, run);
  }
}

}  // namespace paxledger::upkeep

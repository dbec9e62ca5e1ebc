// Collects the rows of an answer, as history::Differ does from the index of a node.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/changes/diff.hpp"
#include "core/kv/user.hpp"

namespace paxledger::backup {

// Collects the rows of a query. add() takes changes by rising revision, each with the value before.
class BackupRows {
 public:
  explicit BackupRows(const kv::DiffQuery& query) : query_(query) {}

  void add(kv::Difference row) {
    if (query_.every_change) return add_change(std::move(row));
    const bool is_wanted = !query_.user || kv::Author::parse(row.last.user).matches(*query_.user);
    auto known = changed_.find(row.last.key.view());
    if (known == changed_.end()) {
      if (!is_wanted) return;
      known = changed_.emplace(row.last.key.view(), Changed{row}).first;
    }
    Changed& changed = known->second;
    if (is_wanted && changed.is_overtaken) changed.row.before = std::move(row.before);
    changed.row.last = std::move(row.last);
    changed.is_overtaken = !is_wanted;
  }

  std::vector<kv::Difference> finish() {
    std::vector<kv::Difference> rows(std::make_move_iterator(changes_.begin()),
                                     std::make_move_iterator(changes_.end()));
    std::ranges::sort(rows, [](const kv::Difference& a, const kv::Difference& b) {
      return std::pair(b.last.revision, a.last.key.view()) <
             std::pair(a.last.revision, b.last.key.view());
    });
    for (auto& [key, changed] : changed_) {
      const auto& [before, last] = changed.row;
      const bool differs = before ? before->value != last.value || before->lease != last.lease
                                  : last.value.has_value();
      if (differs) rows.push_back(std::move(changed.row));
    }
    if (rows.size() > query_.limit) rows.resize(query_.limit);
    return rows;
  }

 private:
  struct Changed {
    kv::Difference row;
    bool is_overtaken = false;  // the last change is another user's
  };

  // The changes of one revision stay together, since they come in another order than the answer's.
  void add_change(kv::Difference row) {
    changes_.push_back(std::move(row));
    while (changes_.size() > query_.limit &&
           changes_.front().last.revision <
               changes_[changes_.size() - query_.limit].last.revision) {
      changes_.pop_front();
    }
  }

  const kv::DiffQuery& query_;
  std::deque<kv::Difference> changes_;
  std::map<std::string, Changed, std::less<>> changed_;
};

}  // namespace paxledger::backup

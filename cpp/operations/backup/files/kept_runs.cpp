#include "operations/backup/files/kept_runs.hpp"

#include <algorithm>
#include <array>
#include <tuple>

#include "core/kv/runs/run_list.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics/finished.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"

namespace paxledger::backup {
namespace {

// The state of a file may be forged, and the functions of run lists trust their keys.
bool is_key_of_page(std::string_view key) {
  if (key.size() <= kv::kRunsPrefix.size() + kv::kPublishedName.size() + sizeof(Revision))
    return false;
  return key.substr(0, key.size() - sizeof(Revision)).ends_with(kv::kPublishedName) &&
         kv::is_run_list(kv::list_of_page(key));
}

std::vector<kv::NumberRange> finished_ranges(const kv::Tree& tree, const kv::TopicKeys& topic) {
  std::vector<kv::NumberRange> ranges;
  for (Revision from(1);;) {
    const kv::FinishedMessages step = kv::find_finished(tree, topic, {from, kv::kNumberMax});
    ranges.insert(ranges.end(), step.ranges.begin(), step.ranges.end());
    if (!step.next || *step.next <= from) return ranges;
    from = *step.next;
  }
}

std::map<Revision, Revision> wholes_of_parts(const kv::Tree& tree, const kv::TopicKeys& topic) {
  std::map<Revision, Revision> wholes;
  const kv::RunList messages(tree, topic.prefix);
  for (kv::NumberedWalk large(tree, topic.large_prefix()); large; large.advance()) {
    if (!messages.keeps(large.number)) continue;
    for (const Revision part : kv::parts_in(large.entry)) wholes[part] = large.number;
  }
  return wholes;
}

// Returns the first of the rising ranges that does not end before the number.
auto range_from(const std::vector<kv::NumberRange>& ranges, Revision number) {
  return std::ranges::lower_bound(ranges, number, {}, &kv::NumberRange::last);
}

}  // namespace

bool describes_messages(std::string_view key) {
  if (key.starts_with(kv::kRunsPrefix)) return is_key_of_page(key);
  if (key == kv::kVersionKey || key == kv::kConversionKey) return true;
  const std::size_t end = key.find('#');
  if (end == std::string_view::npos) return false;
  const std::string_view rest = key.substr(end);
  constexpr std::array<std::string_view, 8> kStarts = {
      "#subscriber/",       "#topic/group/",    "#topic/large/",    "#topic/retention",
      "#topic/until_acked", "#topic/transient", "#topic/published", "#topic/time/"};
  return std::ranges::any_of(kStarts, [rest](auto start) { return rest.starts_with(start); });
}

bool is_before(const kv::Location& a, const kv::Location& b) {
  return std::tie(a.height, a.command, a.index) < std::tie(b.height, b.command, b.index);
}

KeptRun KeptRun::front(std::uint32_t count) const {
  return {list, run.slice({run.first, run.first.plus(count - 1)}), whole, is_finished};
}

std::string KeptRun::large_key() const {
  if (whole == Revision(0) && !run.is_large) return {};
  return kv::with_number(kv::TopicKeys(kv::topic_of(list)).large_prefix(),
                         whole == Revision(0) ? run.first : whole);
}

KeptRuns::KeptRuns(const kv::Tree& tree) : tree_(tree) {
  for (auto cursor = tree.walk(kv::KeyRange::of_prefix(kv::kRunsPrefix));
       const auto entry = cursor.next();) {
    const kv::RunPage page = kv::RunPage::of(*entry);
    if (page.runs.empty()) continue;
    const auto [list, is_new] = lists_.try_emplace(std::string(kv::list_of_page(entry->key)));
    if (is_new) {
      const kv::TopicKeys topic(kv::topic_of(list->first));
      list->second.finished = finished_ranges(tree, topic);
      if (list->first != topic.prefix) list->second.wholes = wholes_of_parts(tree, topic);
    }
    const auto height_of = [](const kv::Run& run) { return run.at.height; };
    closed_.push_back({std::ranges::min(page.runs, {}, height_of).at.height, list, page.bound});
  }
  std::ranges::sort(closed_, std::greater(), &Page::lowest);
  open_due_pages();
}

KeptRun KeptRuns::pop(std::uint32_t count) {
  KeptRun rest = open_.top();
  invariant(count > 0 && count <= rest.run.count, "only messages of the first run are removed");
  const KeptRun taken = rest.front(count);
  open_.pop();
  if (count < rest.run.count) {
    rest.run = rest.run.slice({rest.run.first.plus(count), rest.run.last()});
    open_.push(rest);
  }
  open_due_pages();
  return taken;
}

void KeptRuns::open_due_pages() {
  while (!closed_.empty() && (open_.empty() || closed_.back().lowest <= front().run.at.height)) {
    const Page page = closed_.back();
    closed_.pop_back();
    const std::string& name = page.list->first;
    const bool has_parts = name.ends_with(kv::kPartsName);
    const auto entry = tree_.find(kv::RunList(tree_, name).page_key(page.bound));
    for (const kv::Run& run : kv::RunPage::of(*entry).runs) {
      // Only a forged page has other numbers.
      if (!kv::kAllNumbers.contains(run.first) || run.count > kv::kBatchMessagesMax) continue;
      if (has_parts) {
        add_parts(page.list, run);
      } else {
        add_messages(page.list, run);
      }
    }
  }
}

// Cuts the run where finished messages begin and end.
void KeptRuns::add_messages(Lists::const_iterator list, const kv::Run& run) {
  const std::vector<kv::NumberRange>& finished = list->second.finished;
  for (Revision first = run.first; first <= run.last();) {
    const auto range = range_from(finished, first);
    const bool is_finished = range != finished.end() && range->contains(first);
    Revision last = run.last();
    if (range != finished.end() && range->last >= first)
      last = std::min(last, is_finished ? range->last : kv::number_before(range->first));
    open_.push({list->first, run.slice({first, last}), {}, is_finished});
    first = last.next();
  }
}

void KeptRuns::add_parts(Lists::const_iterator list, const kv::Run& run) {
  const auto& [finished, wholes] = list->second;
  for (auto each = wholes.lower_bound(run.first); each != wholes.end(); ++each) {
    const auto& [part, whole] = *each;
    if (part > run.last()) break;
    const auto range = range_from(finished, whole);
    open_.push({list->first, run.slice({part, part}), whole,
                range != finished.end() && range->contains(whole)});
  }
}

}  // namespace paxledger::backup

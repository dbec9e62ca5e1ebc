#include "core/kv/runs/run_list.hpp"

#include "core/kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

Revision bound_of(const Entry& page) {
  return Revision(number_of(page.key.substr(page.key.size() - sizeof(Revision))));
}

RunSummary read_summary(ByteReader& in) {
  return {in.varint(),           in.varint(),           Revision(in.varint()),
          Revision(in.varint()), Revision(in.varint()), in.varint()};
}

}  // namespace

std::string RunPage::encode() const {
  constexpr std::size_t kUsualRunBytes = 12;
  std::uint64_t count = 0;
  for (const Run& run : runs) count += run.count;
  std::string bytes;
  bytes.reserve(sizeof summary + kUsualRunBytes * runs.size());
  append_varint(bytes, count);
  if (bound == kHeadBound) {
    for (const std::uint64_t number :
         {summary.count, summary.bytes, summary.newest.value(), summary.began.value(),
          summary.dropped_through.value(), summary.lost}) {
      append_varint(bytes, number);
    }
  }
  append_runs(bytes, runs);
  return bytes;
}

RunPage RunPage::of(const Entry& entry) {
  RunPage page{.bound = bound_of(entry)};
  ByteReader in(entry.value);
  in.varint();
  if (page.bound == kHeadBound) page.summary = read_summary(in);
  page.runs = decode_runs(in.rest());
  return page;
}

std::string_view list_of_page(std::string_view key) {
  key.remove_prefix(kRunsPrefix.size());
  return key.substr(0, key.size() - kPublishedName.size() - sizeof(Revision));
}

RunList::RunList(const Tree& tree, std::string_view name) : tree_(tree) {
  prefix_.reserve(kRunsPrefix.size() + name.size() + kPublishedName.size());
  prefix_.append(kRunsPrefix).append(name).append(kPublishedName);
}

std::string RunList::page_key(Revision bound) const {
  return numbered_key(prefix_, bound.value());
}

RunSummary RunList::summary() const {
  ByteReader in(tree_.find(page_key(kHeadBound)).value_or(Entry()).value);
  in.varint();
  return read_summary(in);
}

template <class Visit>
void RunList::for_each_page(NumberRange range, const Visit& visit) const {
  if (range.empty()) return;
  for (auto cursor = tree_.seek(page_key(range.first)); const auto page = cursor.next();) {
    if (!page->key.starts_with(prefix_) || !visit(*page) || bound_of(*page) >= range.last) return;
  }
}

std::optional<RunPage> RunList::page_for(Revision number) const {
  std::optional<RunPage> found;
  for_each_page({number, number}, [&](const Entry& page) {
    found = RunPage::of(page);
    return false;
  });
  return found;
}

std::vector<Run> RunList::runs_in(NumberRange range, std::uint64_t count_max) const {
  std::vector<Run> found;
  for_each_page(range, [&](const Entry& page) {
    for (const Run& run : RunPage::of(page).runs) {
      NumberRange wanted = run.numbers().intersection(range);
      if (wanted.empty() || count_max == 0) continue;
      wanted.last = wanted.first.plus(std::min(wanted.size(), count_max) - 1);
      count_max -= wanted.size();
      found.push_back(run.slice(wanted));
    }
    return count_max > 0;
  });
  return found;
}

std::optional<Run> RunList::first_in(NumberRange range) const {
  const std::vector<Run> runs = runs_in(range, 1);
  return runs.empty() ? std::nullopt : std::optional(runs.front());
}

std::uint64_t RunList::count_in(NumberRange range) const {
  std::uint64_t count = 0;
  bool is_first = true;
  for_each_page(range, [&](const Entry& page) {
    if (std::exchange(is_first, false) || bound_of(page) > range.last) {
      for (const Run& run : RunPage::of(page).runs)
        count += run.numbers().intersection(range).size();
    } else {
      count += ByteReader(page.value).varint();
    }
    return true;
  });
  return count;
}

NumberRange RunList::first_step_of(NumberRange range) const {
  std::size_t pages = 0;
  Revision last = range.last;
  for_each_page(range, [&](const Entry& page) {
    if (++pages == kPagesAtOnceMax) last = std::min(last, bound_of(page));
    return pages < kPagesAtOnceMax;
  });
  return {range.first, last};
}

std::vector<std::string> run_lists_of(const Tree& tree) {
  std::vector<std::string> names;
  for (std::string from(kRunsPrefix);;) {
    const auto page = tree.seek(from).next();
    if (!page || !page->key.starts_with(kRunsPrefix)) return names;
    names.emplace_back(list_of_page(page->key));
    from = RunList(tree, names.back()).page_key(kHeadBound) + '\0';
  }
}

}  // namespace paxledger::kv

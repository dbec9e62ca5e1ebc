// The runs that a topic keeps, read from any tree.
//
// A list has the name of a prefix of keys: TopicKeys::prefix for the messages of a topic, and
// TopicKeys::parts_prefix() for the parts of its large messages. It exists as long as the ordinary
// key `published` below that prefix does (published.hpp). Its *pages* are state entries, so that no
// user can write one:
//
//   kRunsPrefix NAME "published" bound:be64  →  count:var runs                    a full page
//   kRunsPrefix NAME "published" kHeadBound  →  count:var summary runs            the newest runs
//
//   summary := count:var bytes:var newest:var began:var dropped_through:var lost:var
//
// A page has the numbers above the bound of the page before it, up to its own. `count` is the
// number of its messages.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/runs/run.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

// It sorts between two entries that always exist, so no proof shows a page as a neighbour.
inline constexpr std::string_view kRunsPrefix = "\xffpaxledger/state/directory/";
inline constexpr std::string_view kPublishedName = "published";
inline constexpr Revision kHeadBound{UINT64_MAX};

// These limits are part of the replicated behaviour: changing one needs a cluster version.
inline constexpr std::size_t kPageRunsMax = 64;
inline constexpr std::size_t kPagesAtOnceMax = 128;  // that one step of a command passes

struct RunSummary {
  std::uint64_t count = 0;  // of the kept messages
  std::uint64_t bytes = 0;  // the same
  Revision newest;          // the highest number that the list has ever had
  // Only the history knows which messages the topic had up to here: in the form with keys, or
  // before it was deleted.
  Revision began;
  Revision dropped_through;  // The list has dropped no higher number.
  std::uint64_t lost = 0;  // messages that a retention dropped before all groups had finished them

  bool operator==(const RunSummary&) const = default;
};

struct RunPage {
  Revision bound = kHeadBound;
  std::vector<Run> runs;
  RunSummary summary;  // only of the head

  [[nodiscard]] std::string encode() const;
  // `entry` is below kRunsPrefix.
  [[nodiscard]] static RunPage of(const Entry& entry);
};

// Returns the name of the list to which an entry below kRunsPrefix belongs.
[[nodiscard]] std::string_view list_of_page(std::string_view key);

// A view of a tree. Each call reads the tree as it is then.
class RunList {
 public:
  RunList(const Tree& tree, std::string_view name);

  [[nodiscard]] std::string page_key(Revision bound) const;
  // All zero if the list does not exist.
  [[nodiscard]] RunSummary summary() const;
  // Returns the first page whose bound is not below the number, or nothing if the list does not
  // exist.
  [[nodiscard]] std::optional<RunPage> page_for(Revision number) const;

  // Returns the first runs within the range, cut to it and to `count_max` messages.
  [[nodiscard]] std::vector<Run> runs_in(NumberRange range, std::uint64_t count_max) const;
  // Returns the run of the first kept message within the range, cut to that message.
  [[nodiscard]] std::optional<Run> first_in(NumberRange range) const;
  [[nodiscard]] bool keeps(Revision number) const { return first_in({number, number}).has_value(); }
  // Passes all pages of the range. RunIndex::count_after() is faster for a long one.
  [[nodiscard]] std::uint64_t count_in(NumberRange range) const;
  // Returns the start of the range, so far as it lies in kPagesAtOnceMax pages.
  [[nodiscard]] NumberRange first_step_of(NumberRange range) const;

 private:
  // Calls visit(Entry) for the pages that may have numbers of the range, until it returns false.
  template <class Visit>
  void for_each_page(NumberRange range, const Visit& visit) const;

  const Tree& tree_;
  std::string prefix_;  // of the keys of its pages
};

// Returns the names of all lists, in the order of their keys.
[[nodiscard]] std::vector<std::string> run_lists_of(const Tree& tree);

}  // namespace paxledger::kv

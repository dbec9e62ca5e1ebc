// Answers a kv::DiffQuery: which keys differ between two moments, or every change between them.
//
// A page of differences takes two steps. search() goes through the index from `since` to `until`,
// and notes the first and the last change of each key. It keeps the lowest 4,096 keys, and leaves
// the others to the next page. add_difference() then reads two values for each key: the one that
// its first change replaced, and the one that its last change wrote. If they are equal, the key was
// changed back and is left out.
//
// If the query names a user, a key counts from the start of that user's last run of changes to it.
// If it wants a signature, the Differ goes through all pages, and returns only their digest.
// If it wants tallies, each page counts the changes of one part of the index (reader_tally.cpp).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/kv/changes/diff.hpp"
#include "disk/history/reader.hpp"

namespace paxledger::history {

class Differ {
 public:
  // The history knows nodes by their public keys. This maps those to the names that answers show.
  using Names = std::map<std::string, std::string>;

  // The history has all changes up to `newest`.
  Differ(kv::DiffQuery query, Revision newest, Names names = {})
      : query_(std::move(query)), newest_(newest), names_(std::move(names)) {}

  // Works for one turn (reader.hpp). Returns the page, or nothing if it needs another turn. For a
  // query that signs, the body is the kv::AnswerDigest of all pages. Errors: bad_request (a future
  // or reversed moment), those of the reader.
  Result<std::optional<kv::DiffPage>> advance(Reader& reader);

 private:
  // What happened to one key.
  struct Changed {
    KeyChange first;
    KeyChange last;
    bool is_overtaken = false;  // the last change is another user's
  };

  void check_invariants() const;
  Result<void> begin(Reader& reader);
  // Each adds to `rows_`, sets `query_.from`, and returns whether the page is complete.
  Result<bool> list_changes(Reader& reader);
  Result<bool> list_differences(Reader& reader);
  Result<bool> search(Reader& reader);
  void note(const KeyChange& change, bool is_wanted);
  Result<void> add_difference(Reader& reader, const std::string& key, Changed changed);
  void add(kv::Difference row);
  Result<std::optional<kv::DiffPage>> list_tallies(Reader& reader);
  void name_node(std::string& user) const;

  kv::DiffQuery query_;  // `from` and `limit` advance with each page.
  Revision newest_;
  Names names_;
  std::optional<kv::DiffPage> page_;  // begin() sets it, with the revisions of both moments.
  std::optional<kv::AnswerDigest> digest_;
  std::string rows_;
  std::size_t bytes_ = 0;  // size of the page's keys, values and users

  // The state of the search for one page, kept between turns.
  std::optional<kv::KeyRange> window_;  // The keys to look at. It shrinks once there are enough.
  Revision through_;                    // The changes up to this revision are noted.
  std::map<std::string, Changed, std::less<>> changed_;
  std::pair<const std::string, Changed>* last_noted_ = nullptr;
};

}  // namespace paxledger::history

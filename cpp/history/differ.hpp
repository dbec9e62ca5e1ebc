// Answers a kv::DiffQuery.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "history/reader.hpp"
#include "kv/changes/diff.hpp"

namespace paxledger::history {

class Differ {
 public:
  // How answers name the users that the history knows by their keys.
  using Names = std::map<std::string, std::string>;

  // The history has all changes up to `newest`.
  Differ(kv::DiffQuery query, Revision newest, Names names = {})
      : query_(std::move(query)), newest_(newest), names_(std::move(names)) {}

  // One page; for a query that signs, its body is the kv::AnswerDigest of all pages. Nothing if it
  // needs another reader. Errors: bad_request (a future or reversed moment), those of the reader.
  Result<std::optional<kv::DiffPage>> advance(Reader& reader);

 private:
  // What happened to one key.
  struct Changed {
    KeyChange first;
    KeyChange last;
    bool is_overtaken = false;  // the last change is another user's
  };

  Result<void> begin(Reader& reader);
  // These add to `rows_` and set `query_.from`. They return whether the page is complete.
  Result<bool> list_changes(Reader& reader);
  Result<bool> list_differences(Reader& reader);
  Result<bool> search(Reader& reader);
  void note(const KeyChange& change, bool is_wanted);
  void add(kv::Difference row);

  kv::DiffQuery query_;  // moves on with the pages
  Revision newest_;
  Names names_;
  std::optional<kv::DiffPage> page_;  // once the moments are known
  std::optional<kv::AnswerDigest> digest_;
  std::string rows_;
  std::size_t bytes_ = 0;  // of the keys and values of the page

  // The search for one page.
  std::optional<kv::KeyRange> window_;  // shrinks once it has enough keys
  Revision through_;
  std::map<std::string, Changed, std::less<>> changed_;
  std::pair<const std::string, Changed>* last_noted_ = nullptr;
};

}  // namespace paxledger::history

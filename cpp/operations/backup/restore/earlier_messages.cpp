#include "operations/backup/restore/earlier_messages.hpp"

#include <utility>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {
namespace {

Result<MessageCensus> run_search(const kv::Tree& state, const EarlierMessages::Source& source,
                                 const MessageVisitor& visitor) {
  MessageSearch search(state, visitor);
  if (search.next_block()) RETURN_IF_ERROR(source(search));
  return search.finish();
}

}  // namespace

Result<EarlierMessages> EarlierMessages::search(const kv::Tree& state, Source source) {
  ASSIGN_OR_RETURN(census, run_search(state, source, {}));
  return of(state, std::move(source), std::move(census));
}

EarlierMessages EarlierMessages::of(const kv::Tree& state, Source source, MessageCensus census) {
  EarlierMessages messages{state, std::move(source), std::move(census)};
  for (auto cursor = state.seek({}); const auto entry = cursor.next();) {
    messages.has_topics = !kv::topic_of(entry->key).empty();
    if (messages.has_topics) break;
  }
  const kv::Entry version = state.find(kv::kVersionKey).value_or(kv::Entry());
  if (ByteReader(version.value).id<Version>() < kv::kRunsVersion) {
    messages.keys_from.emplace();
  } else if (const auto conversion = state.find(kv::kConversionKey)) {
    messages.keys_from = conversion->value;
  }
  return messages;
}

Result<void> EarlierMessages::check_complete(std::string_view what) const {
  if (census.is_complete()) return {};
  return Error{ErrorCode::damaged,
               concat(what, " has no intact copy of ", census.missing_text(),
                      ". To continue without these messages, add --accept-data-loss")};
}

Result<void> EarlierMessages::visit(const MessageVisitor& visitor) const {
  if (census.found == 0) return {};
  ASSIGN_OR_RETURN(again, run_search(state, source, visitor));
  if (again.found == census.found && again.absent_large == census.absent_large) return {};
  return Error{ErrorCode::damaged, concat("the check found ", census.found, " messages, but now ",
                                          again.found, " can be read; try again")};
}

}  // namespace paxledger::backup

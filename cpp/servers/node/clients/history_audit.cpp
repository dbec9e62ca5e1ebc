#include "servers/node/clients/history_audit.hpp"

#include <memory>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "disk/history/audit.hpp"
#include "disk/history/differ.hpp"

namespace paxledger::node {
namespace {

HistoryPage page_of_json(const nlohmann::json& json) {
  return kv::CommandResult{ErrorCode::ok, {}, SharedBytes(json::to_text(json))};
}

LongRead audit_base(const kv::StateMachine& state) {
  const auto audit =
      std::make_shared<history::BaseAudit>(history::State{state.tree(), state.revision()});
  return [audit](history::Reader& reader) -> Result<HistoryPage> {
    if (!audit->advance(reader)) return HistoryPage(Unfinished{});
    const Height first = reader.first_block();
    const auto since = reader.revision_after(Height(first.value() - 1));
    if (!since) return since.error();
    return page_of_json({{"first", first.value()},
                         {"last", reader.store().last().value()},
                         {"since", since->value()},
                         {"until", reader.store().table().span().revision.value()},
                         {"problems", audit->problems}});
  };
}

LongRead audit_segments(Height first, Height last) {
  const auto audit = std::make_shared<history::SegmentAudit>(first, last);
  return [audit](history::Reader& reader) -> Result<HistoryPage> {
    const auto is_done = audit->advance(reader);
    if (!is_done) return is_done.error();
    if (!*is_done) return HistoryPage(Unfinished{});
    return page_of_json({{"digest", audit->digest.hex()}, {"problems", audit->problems}});
  };
}

// Unlike a client's diff, it needs no majority.
LongRead audit_differences(Revision since, Revision until) {
  const auto differ = std::make_shared<history::Differ>(
      kv::DiffQuery{.since = {since, {}}, .until = {until, {}}, .signs = true}, until);
  return [differ, until](history::Reader& reader) -> Result<HistoryPage> {
    if (until > reader.store().table().span().revision)
      return Error{ErrorCode::bad_request, "this node lacks that revision"};
    const auto page = differ->advance(reader);
    if (!page) return page.error();
    if (!*page) return HistoryPage(Unfinished{});
    return page_of_json({{"digest", to_hex((*page)->body.view())}});
  };
}

}  // namespace

Result<LongRead> history_audit(std::string_view argument, const kv::StateMachine& state) {
  if (argument.empty()) return audit_base(state);
  const auto json = json::parse<nlohmann::json>(argument);
  const auto number = [&json](const char* name) -> std::optional<std::uint64_t> {
    if (!json.is_object() || !json.contains(name) || !json.at(name).is_number_unsigned()) return {};
    return json.at(name).get<std::uint64_t>();
  };
  if (const auto first = number("first"), last = number("last"); first && last)
    return audit_segments(Height(*first), Height(*last));
  if (const auto since = number("since"), until = number("until"); since && until)
    return audit_differences(Revision(*since), Revision(*until));
  return Error{ErrorCode::bad_request,
               "expected nothing, the heights first and last, or the revisions since and until"};
}

}  // namespace paxledger::node

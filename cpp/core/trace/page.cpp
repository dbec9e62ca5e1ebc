#include "core/trace/page.hpp"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/bytes.hpp"
#include "base/json/text.hpp"

namespace paxledger::trace {
namespace {

void append_content(std::string& out, const paxos::Ballot& ballot, Slot slot,
                    std::string_view commands) {
  append_varint(out, ballot.epoch.value());
  append_varint(out, ballot.round.value());
  append_varint(out, ballot.node.value());
  append_varint(out, slot.value());
  append_varint_sized(out, commands);
}

void append_event(std::string& out, const Event& event) {
  const Summary& summary = event.summary;
  append_varint(out, static_cast<std::uint64_t>(event.kind));
  append_varint(out, event.time.microseconds());
  append_varint(out, event.peer.value());
  append_varint(out, event.id);
  append_varint_sized(out, event.name);
  append_varint_sized(out, summary.note);
  append_content(out, summary.ballot, summary.slot, summary.commands);
  append_varint(out, summary.reported.size());
  for (const Reported& each : summary.reported) {
    append_content(out, each.ballot, each.slot, each.commands);
  }
}

template <class Id>
Id read_id(ByteReader& in) {
  const std::uint64_t number = in.varint();
  if (!std::in_range<typename Id::rep>(number)) in.fail();
  return Id(static_cast<typename Id::rep>(number));
}

// A correct node sends only printable ASCII and "…". Any other text is escaped as a whole.
std::string read_text(ByteReader& in) {
  constexpr std::string_view kCut = "…";
  const std::string_view text = in.varint_sized();
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] >= ' ' && text[at] <= '~') continue;
    if (!text.substr(at).starts_with(kCut)) return printable(text, text.size());
    at += kCut.size() - 1;
  }
  return std::string(text);
}

Reported read_content(ByteReader& in) {
  const paxos::Ballot ballot{read_id<Epoch>(in), read_id<Round>(in), read_id<NodeId>(in)};
  return {.slot = read_id<Slot>(in), .ballot = ballot, .commands = read_text(in)};
}

// Returns nothing for an unknown kind.
std::optional<Event> read_event(ByteReader& in, NodeId node) {
  const std::uint64_t kind = in.varint();
  if (kind >= kEventKindNames.size()) return std::nullopt;
  Event event{.kind = static_cast<EventKind>(kind),
              .time = Timestamp(in.varint()),
              .node = node,
              .peer = read_id<NodeId>(in),
              .id = in.varint(),
              .name = read_text(in),
              .summary = {.note = read_text(in)}};
  Summary& summary = event.summary;
  Reported content = read_content(in);
  summary.ballot = content.ballot;
  summary.slot = content.slot;
  summary.commands = std::move(content.commands);
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    summary.reported.push_back(read_content(in));
  }
  return event;
}

}  // namespace

std::string encode_query(const Query& query) {
  return R"({"started_us":)" + std::to_string(query.cursor.started.microseconds()) + R"(,"next":)" +
         std::to_string(query.cursor.next) + R"(,"age_us":)" + std::to_string(query.age_us) +
         R"(,"heartbeats":)" + (query.heartbeats ? "true}" : "false}");
}

Result<Query> parse_query(std::string_view text) {
  const auto malformed = [] {
    return Error{ErrorCode::bad_request,
                 "trace: expected an object with any of the numbers started_us, next and age_us, "
                 "and heartbeats as true or false"};
  };
  Query query;
  if (text.empty()) return query;
  const auto object = json::parse<nlohmann::ordered_json>(text);
  if (!object.is_object()) return malformed();
  for (const auto& [name, value] : object.items()) {
    if (name == "heartbeats" && value.is_boolean()) {
      query.heartbeats = value.get<bool>();
    } else if (name == "started_us" && value.is_number_unsigned()) {
      query.cursor.started = Timestamp(value.get<std::uint64_t>());
    } else if (name == "next" && value.is_number_unsigned()) {
      query.cursor.next = value.get<std::uint64_t>();
    } else if (name == "age_us" && value.is_number_unsigned()) {
      query.age_us = value.get<std::uint64_t>();
    } else {
      return malformed();
    }
  }
  return query;
}

std::string encode_page(const Page& page) {
  std::string out;
  append_varint(out, page.node.value());
  append_varint(out, page.now.microseconds());
  append_varint(out, page.cursor.started.microseconds());
  append_varint(out, page.cursor.next);
  append_varint(out, page.more ? 1 : 0);
  std::string encoded;
  for (const Event& event : page.events) {
    encoded.clear();
    append_event(encoded, event);
    append_varint_sized(out, encoded);
  }
  return out;
}

Result<Page> parse_page(std::string_view bytes) {
  ByteReader in(bytes);
  Page page{.node = read_id<NodeId>(in),
            .now = Timestamp(in.varint()),
            .cursor = {Timestamp(in.varint()), in.varint()},
            .more = in.varint() != 0};
  while (!in.empty()) {
    ByteReader encoded(in.varint_sized());
    if (auto event = read_event(encoded, page.node)) page.events.push_back(std::move(*event));
    if (encoded.failed()) in.fail();
  }
  if (in.failed()) return Error{ErrorCode::damaged, "the page of a trace is malformed"};
  return page;
}

}  // namespace paxledger::trace

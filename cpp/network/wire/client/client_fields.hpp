// The kind and the fields of each request and reply (docs/spec/client-protocol.md). The
// encoder and the decoder (field_codec.hpp) both follow these tables.
//
// A row passes the fields of the message `m` to `f`, in their order on the wire. It leaves out the
// kind, the id and the budget, which come first. The type of a field decides how it is encoded.
#pragma once

#include <cstddef>
#include <string>

#include "network/wire/client/client_codec.hpp"
#include "network/wire/client/client_kinds.hpp"

namespace paxledger::wire {

// Released programs refuse further fields, so a message that gained an option got a second kind.
enum class Form : std::uint8_t { basic, extended, with_runs };

inline bool is_extended(const auto& /*message*/) {
  return false;
}
inline bool is_extended(const ChainRequest& m) {
  return m.with_outcomes;
}
inline bool is_extended(const LeasesRequest& m) {
  return !m.query.keys_from.empty();
}
inline bool is_extended(const TopicsRequest& m) {
  return m.query.is_detailed;
}
inline bool is_extended(const ChainReply& m) {
  return m.outcomes.has_value();
}

inline Form form_of(const auto& message) {
  return is_extended(message) ? Form::extended : Form::basic;
}
inline Form form_of(const ProveRequest& m) {
  return m.knows_runs ? Form::with_runs : Form::basic;
}
inline Form form_of(const WatchRequest& m) {
  if (m.knows_runs) return Form::with_runs;
  return m.is_turn ? Form::extended : Form::basic;
}

template <auto kind, class ItsMessage, Form form, class ItsFields>
struct MessageRow {
  static constexpr auto kKind = kind;
  static constexpr Form kForm = form;
  using Message = ItsMessage;
  using Fields = ItsFields;
};
template <auto kind, class Message, Form form = Form::basic, class Fields>
constexpr MessageRow<kind, Message, form, Fields> row(Fields /*fields*/) {
  return {};
}

template <class... Rows>
struct MessageTable {};
template <class... Rows>
constexpr MessageTable<Rows...> table_of(Rows... /*rows*/) {
  return {};
}

// Marks a string as text, a `str` of msgpack. Other strings are bytes, a `bin`.
template <class String>
struct TextField {
  TextField(String& its_text, std::size_t limit) : text(its_text), bytes_max(limit) {}
  String& text;
  std::size_t bytes_max;
};

// Marks the outcomes of a ChainReply, a list with exactly one item for each block.
template <class Reply>
struct OutcomesField {
  explicit OutcomesField(Reply& its_reply) : reply(its_reply) {}
  Reply& reply;
};

inline constexpr auto kChainFields = [](auto& m, auto f) { f(m.first, m.bytes_max); };
inline constexpr auto kProveFields = [](auto& m, auto f) { f(m.from, m.to, m.known, m.at); };
inline constexpr auto kWatchFields = [](auto& m, auto f) {
  f(m.query.range.from, m.query.range.to, m.query.from, m.query.previous, m.wait_ms);
};
inline constexpr auto kTopicsFields = [](auto& m, auto f) { f(m.query.prefix, m.query.from); };

// The decoder tries the rows in their order, so the frequent ones come first.
inline constexpr auto kRequestTable = table_of(
    row<RequestKind::execute, ExecuteRequest>([](auto& m, auto f) { f(m.command); }),
    row<RequestKind::get, GetRequest>([](auto& m, auto f) { f(m.consistency, m.key); }),
    row<RequestKind::view, ViewRequest>(
        [](auto& m, auto f) { f(m.consistency, m.transaction, m.revision, m.is_page); }),
    row<RequestKind::scan, ScanRequest>(
        [](auto& m, auto f) { f(m.consistency, m.prefix, m.after, m.count_max, m.at); }),
    row<RequestKind::watch_with_runs, WatchRequest, Form::with_runs>([](auto& m, auto f) {
      f(m.query.range.from, m.query.range.to, m.query.from, m.query.previous, m.wait_ms, m.is_turn);
    }),
    row<RequestKind::watch, WatchRequest>(kWatchFields),
    row<RequestKind::turn, WatchRequest, Form::extended>(kWatchFields),
    row<RequestKind::messages, MessagesRequest>([](auto& m, auto f) {
      f(m.query.topic, m.query.is_prefix, m.query.of_parts, m.query.after, m.query.kept_through,
        m.query.only, m.query.count_max, m.query.without_values, m.wait_ms);
    }),
    row<RequestKind::prove_with_runs, ProveRequest, Form::with_runs>(kProveFields),
    row<RequestKind::prove, ProveRequest>(kProveFields),
    row<RequestKind::chain, ChainRequest>(kChainFields),
    row<RequestKind::chain_with_outcomes, ChainRequest, Form::extended>(kChainFields),
    row<RequestKind::history, HistoryRequest>([](auto& m, auto f) {
      f(m.query.range.from, m.query.range.to, m.query.from, m.query.time, m.query.after,
        m.query.count_max, m.query.is_lookup);
    }),
    row<RequestKind::diff, DiffRequest>([](auto& m, auto f) { f(m.query); }),
    row<RequestKind::leases, LeasesRequest>(
        [](auto& m, auto f) { f(m.query.first, m.query.count_max, m.query.keys_max); }),
    row<RequestKind::lease_keys, LeasesRequest, Form::extended>([](auto& m, auto f) {
      f(m.query.first, m.query.count_max, m.query.keys_max, m.query.keys_from);
    }),
    row<RequestKind::topics, TopicsRequest>(kTopicsFields),
    row<RequestKind::detailed_topics, TopicsRequest, Form::extended>(kTopicsFields),
    row<RequestKind::admin, AdminRequest>([](auto& m, auto f) {
      f(TextField(m.action, kAdminActionBytesMax), TextField(m.argument, kAdminArgumentBytesMax));
    }));

inline constexpr auto kReplyTable = table_of(
    row<ReplyKind::value, ValueReply>([](auto& m, auto f) {
      f(m.code, m.revision, m.height, m.value, TextField(m.message, kMessageBytesMax), m.leader);
    }),
    row<ReplyKind::scan, ScanReply>([](auto& m, auto f) { f(m.height, m.more, m.items); }),
    row<ReplyKind::changes, ChangesReply>(
        [](auto& m, auto f) { f(m.height, m.page.changes, m.page.next); }),
    row<ReplyKind::chain, ChainReply>([](auto& m, auto f) { f(m.first, m.head, m.blocks); }),
    row<ReplyKind::chain_with_outcomes, ChainReply, Form::extended>(
        [](auto& m, auto f) { f(m.first, m.head, m.blocks, OutcomesField(m)); }),
    row<ReplyKind::history, HistoryReply>(
        [](auto& m, auto f) { f(m.height, m.page.next, m.page.changes); }));

// Each item of a list is an array of these fields.
inline constexpr auto kScanItemFields = [](auto& m, auto f) { f(m.key, m.value, m.revision); };
inline constexpr auto kNumberRangeFields = [](auto& m, auto f) { f(m.first, m.last); };
inline constexpr auto kPastChangeFields = [](auto& m, auto f) {
  f(m.key, m.value, m.revision, m.created, m.version, m.height, m.time, m.user, m.lease, m.expired);
};

}  // namespace paxledger::wire

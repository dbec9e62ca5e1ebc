// Writes and reads one request or reply as its row in client_fields.hpp says. The rows are types,
// so the compiler turns each into straight code.
#pragma once

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "network/wire/client/client_fields.hpp"
#include "network/wire/pack.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::wire {

// `Out` is a Packer or a SizeBound.
template <class Out>
class FieldWriter {
 public:
  explicit FieldWriter(Out& out) : out_(out) {}

  // Writes the kind, then `head`, then the fields of the message's row.
  template <class... Rows, class Message>
  void message(MessageTable<Rows...> /*table*/, const Message& m, const auto&... head) {
    static_assert((std::is_same_v<typename Rows::Message, Message> || ...), "it needs a row");
    (put_if_its_row<Rows>(m, head...), ...);
  }

 private:
  template <class Row, class Message>
  void put_if_its_row(const Message& m, const auto&... head) {
    if constexpr (std::is_same_v<typename Row::Message, Message>) {
      if (form_of(m) == Row::kForm) put_array(typename Row::Fields(), m, Row::kKind, head...);
    }
  }

  void put_array(auto fields_of, const auto& m, const auto&... head) {
    std::size_t items = sizeof...(head);
    fields_of(m, [&items](const auto&... fields) { items += sizeof...(fields); });
    out_.array(items);
    (put(head), ...);
    fields_of(m, [this](const auto&... fields) { (this->put(fields), ...); });
  }

  void put(const auto& plain) { pack(out_, plain); }
  void put(const TextField<const std::string>& field) { out_.text(field.text); }
  void put(const kv::DiffQuery& query) { pack(out_, kv::encode_diff_query(query)); }
  void put(const kv::PastPlace& place) { pack_array(out_, place.revision, place.key); }
  void put(const std::optional<kv::PastPlace>& place) {
    if (place) {
      put(*place);
    } else {
      out_.array(0);
    }
  }
  // A delete has no value. It is sent as an empty one, with the version 0.
  void put(const std::optional<SharedBytes>& value) {
    out_.bytes(value ? value->view() : std::string_view());
  }
  void put(const kv::ScanItem& item) { put_array(kScanItemFields, item); }
  void put(const kv::NumberRange& range) { put_array(kNumberRangeFields, range); }
  void put(const kv::PastChange& change) { put_array(kPastChangeFields, change); }
  template <class Item>
  void put(const std::vector<Item>& items) {
    out_.array(items.size());
    for (const Item& item : items) put(item);
  }
  void put(const OutcomesField<const ChainReply>& field) {
    const std::size_t count = field.reply.blocks.size();
    out_.array(count);
    for (std::size_t i = 0; i < count; ++i) put((*field.reply.outcomes)[i]);
  }

  Out& out_;
};

// The caller reads these items, which precede the fields of a row.
struct MessageHead {
  std::size_t items = 0;  // the length of the whole array
  std::uint8_t kind = 0;
  std::uint64_t id = 0;
  std::uint32_t budget_ms = 0;  // Only a request has one.
};

// `Variant` is ClientRequest or ClientReply. Malformed input makes the Unpacker fail.
template <class Variant>
class FieldReader {
 public:
  explicit FieldReader(Unpacker& in) : in_(in) {}

  template <class Row, class... Others>
  Variant message(MessageTable<Row, Others...> /*table*/, const MessageHead& head) {
    if (head.kind == static_cast<std::uint8_t>(Row::kKind)) return get_row<Row>(head);
    return message(MessageTable<Others...>(), head);
  }
  Variant message(MessageTable<> /*table*/, const MessageHead& /*head*/) {
    in_.fail(kIsRequest ? "a known kind of request" : "a known kind of reply",
             kIsRequest ? Reason::node_too_old : Reason::none);
    return {};
  }

 private:
  static constexpr bool kIsRequest = std::is_same_v<Variant, ClientRequest>;
  static constexpr std::size_t kHeadItems = kIsRequest ? 3 : 2;

  template <class Row>
  Variant get_row(const MessageHead& head) {
    Variant result(std::in_place_type<typename Row::Message>);
    auto& m = std::get<typename Row::Message>(result);
    m.id = head.id;
    if constexpr (kIsRequest) m.budget_ms = head.budget_ms;
    const typename Row::Fields fields_of{};
    fields_of(m, [this, &head](auto&&... fields) {
      if (head.items != kHeadItems + sizeof...(fields)) this->fail_for_length();
      (this->get(fields), ...);
    });
    complete(m, Row::kForm);
    return result;
  }

  void fail_for_length() {
    in_.fail(kIsRequest ? "as many fields as a request of this kind has"
                        : "as many fields as a reply of this kind has");
  }

  // complete() sets and checks what the fields alone do not say.
  void complete(auto& /*message*/, Form /*form*/) {}
  void complete(ProveRequest& m, Form form) { m.knows_runs = form == Form::with_runs; }
  void complete(WatchRequest& m, Form form) {
    m.knows_runs = form == Form::with_runs;
    if (form == Form::extended) m.is_turn = true;
  }
  void complete(TopicsRequest& m, Form form) { m.query.is_detailed = form == Form::extended; }
  void complete(ChainRequest& m, Form form) {
    m.with_outcomes = form == Form::extended;
    m.bytes_max = std::min<std::uint32_t>(m.bytes_max, kChainReplyBytesMax);
  }
  void complete(LeasesRequest& m, Form form) {
    if (form == Form::extended && m.query.keys_from.empty()) in_.fail("the first key to name");
  }

  void get_array(auto fields_of, auto& m) {
    fields_of(m, [this](auto&... fields) {
      in_.array_of(sizeof...(fields));
      (this->get(fields), ...);
    });
  }

  template <class Enum>
  Enum up_to(Enum last) {
    return static_cast<Enum>(in_.number(static_cast<std::uint64_t>(last)));
  }

  void get(bool& flag) { flag = in_.boolean(); }
  void get(std::uint32_t& number) { number = in_.integer<std::uint32_t>(); }
  void get(std::uint64_t& number) { number = in_.number(); }
  void get(Height& height) { height = in_.position<Height>(); }
  void get(Revision& revision) { revision = in_.position<Revision>(); }
  void get(LeaseId& lease) { lease = in_.id<LeaseId>(); }
  void get(NodeId& node) { node = in_.id<NodeId>(); }
  void get(Timestamp& time) { time = Timestamp(in_.number()); }
  void get(ErrorCode& code) { code = up_to(ErrorCode::pruned); }
  void get(kv::Consistency& consistency) { consistency = up_to(kv::Consistency::local); }
  void get(SharedBytes& bytes) { bytes = in_.bytes(); }
  void get(std::string& bytes) { bytes = in_.bytes_view(); }
  void get(const TextField<std::string>& field) { field.text = in_.text(field.bytes_max); }
  void get(std::optional<SharedBytes>& value) { value = in_.bytes(); }
  template <class Number>
  void get(std::optional<Number>& number) {
    if (in_.array(1) == 1) number = Number(in_.number());
  }
  void get(kv::DiffQuery& query) {
    if (auto decoded = kv::decode_diff_query(in_.bytes_view())) {
      query = std::move(*decoded);
    } else {
      in_.fail("a question about changes");
    }
  }
  void get(std::optional<kv::PastPlace>& place) {
    const std::size_t items = in_.array(2);
    if (items == 1) in_.fail("a revision and a key, or nothing");
    if (items == 2) place = kv::PastPlace{in_.position<Revision>(), std::string(in_.bytes_view())};
  }
  void get(kv::PastPlace& next) {
    std::optional<kv::PastPlace> place;
    get(place);
    next = std::move(place).value_or(kv::PastPlace());
    if (next.revision == Revision(0)) in_.fail("the next place");
  }
  void get(kv::ScanItem& item) { get_array(kScanItemFields, item); }
  void get(kv::NumberRange& range) { get_array(kNumberRangeFields, range); }
  void get(kv::PastChange& change) {
    get_array(kPastChangeFields, change);
    if (change.version == 0) change.value.reset();
  }
  template <class Item>
  void get(std::vector<Item>& items) {
    const std::size_t count = in_.array();
    items.reserve(count);
    while (items.size() < count && !in_.failed()) get(items.emplace_back());
  }
  void get(const OutcomesField<ChainReply>& field) {
    const std::size_t count = field.reply.blocks.size();
    in_.array_of(count);
    for (SharedBytes& outcomes : field.reply.outcomes.emplace(count)) get(outcomes);
  }

  Unpacker& in_;
};

}  // namespace paxledger::wire

// The bytes of kv::Append: how they are written, read and checked, and how they read to people.
#include "core/kv/commands/operations.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/topics/publishing.hpp"

namespace paxledger::kv {
namespace {

constexpr unsigned kHasDelay = 1;
constexpr unsigned kHasId = 2;
constexpr unsigned kIsLarge = 4;
constexpr std::size_t kCountAndLengthBytes = 6;

template <class Number>
void overwrite_number(std::string& bytes, std::size_t at, std::size_t number) {
  for (std::size_t i = 0; i < sizeof(Number); ++i)
    bytes[at + i] = static_cast<char>(number >> 8 * i);
}

Section read_section(ByteReader& in) {
  Section section{.list = in.varint_sized()};
  const unsigned flags = in.number<std::uint8_t>();
  if ((flags & kHasDelay) != 0) section.delay_ms = in.varint();
  if ((flags & kHasId) != 0) {
    section.id = in.varint_sized();
    section.id_ms = in.varint();
  }
  section.is_large = (flags & kIsLarge) != 0;
  section.count = in.number<std::uint16_t>();
  section.values = in.sized();
  if (flags > (kHasDelay | kHasId | kIsLarge)) in.fail();
  return section;
}

bool is_valid_section(const Section& section) {
  const bool is_single = section.is_large || !section.id.empty();
  if (!is_run_list(section.list) || section.count == 0 || (is_single && section.count > 1) ||
      !has_valid_options(section.delay_ms, section.id, section.id_ms)) {
    return false;
  }
  if (section.list.ends_with(kPartsName) && (is_single || section.delay_ms != 0)) return false;
  ByteReader values(section.values);
  std::string_view value;
  for (std::uint32_t i = 0; i < section.count; ++i) {
    value = values.varint_sized();
    if (value.size() > kStoredMessageBytesMax) return false;
  }
  if (section.is_large && (section.delay_ms != 0 || !Manifest::parse(value))) return false;
  return values.empty() && !values.failed();
}

bool is_valid_ack(const Append::Acknowledgement& ack) {
  return ack.settlement.verdict == Settlement::Verdict::done &&
         Settle{{ack.group, {}}}.is_of_group();
}

std::vector<Publication> publications_of(const std::vector<Section>& sections,
                                         std::size_t count_max = SIZE_MAX) {
  std::vector<Publication> all;
  for (const Section& each : sections) {
    for (ByteReader in(each.values); !in.empty() && all.size() < count_max;)
      all.push_back(
          {each.list, in.varint_sized(), each.delay_ms, each.id, each.id_ms, each.is_large});
  }
  return all;
}

}  // namespace

void AppendWriter::acknowledge(std::string_view group, const Settlement& settlement) {
  append_varint_sized(acks_, group);
  settlement.append_to(acks_);
}

void AppendWriter::add(const Publication& message) {
  const bool is_plain = message.delay_ms == 0 && message.id.empty() && !message.is_large;
  if (open_count_ == 0 || !is_plain || message.topic != open_list_) {
    append_varint_sized(body_, message.topic);
    body_ +=
        static_cast<char>((message.delay_ms != 0 ? kHasDelay : 0) |
                          (message.id.empty() ? 0 : kHasId) | (message.is_large ? kIsLarge : 0));
    if (message.delay_ms != 0) append_varint(body_, message.delay_ms);
    if (!message.id.empty()) {
      append_varint_sized(body_, message.id);
      append_varint(body_, message.id_ms);
    }
    open_list_ = message.topic;
    open_count_at_ = body_.size();
    open_count_ = 0;
    body_.append(kCountAndLengthBytes, '\0');
  }
  append_varint_sized(body_, message.value);
  overwrite_number<std::uint16_t>(body_, open_count_at_, ++open_count_);
  overwrite_number<std::uint32_t>(body_, open_count_at_ + sizeof(std::uint16_t),
                                  body_.size() - open_count_at_ - kCountAndLengthBytes);
  if (!is_plain) open_count_ = 0;
  ++count_;
}

void AppendWriter::clear() {
  acks_.clear();
  body_.assign(kHeadBytes, '\0');
  count_ = open_count_ = 0;
}

std::string AppendWriter::encode(std::string_view transaction) const {
  constexpr std::size_t kLengthsBytesMax = 8;
  std::string body;
  body.reserve(size() + transaction.size() + kLengthsBytesMax);
  append_varint_sized(body, acks_);
  append_varint_sized(body, transaction);
  body.append(body_, kHeadBytes);
  return body;
}

Append::Parts Append::parts() const {
  ByteReader in(body);
  ByteReader acks(in.varint_sized());
  Parts parts{.transaction = in.varint_sized()};
  while (!acks.empty()) parts.acks.push_back({acks.varint_sized(), Settlement::read(acks)});
  while (!in.empty()) parts.count += parts.sections.emplace_back(read_section(in)).count;
  parts.is_whole = !in.failed() && !acks.failed();
  return parts;
}

Append::Published Append::Published::of(std::string_view value, Revision revision,
                                        std::size_t count) {
  ByteReader in(value);
  Published published{in.sized(), std::vector<Revision>(count)};
  // Without a list, the messages have the last `count` revisions up to that of the command.
  for (Revision& number : published.numbers)
    number = in.empty() ? Revision(revision.value() - --count) : in.id<Revision>();
  return published;
}

Result<void> Append::check() const {
  if (body.size() > kValueBytesMax) {
    return Error{ErrorCode::too_large, "the messages take " + std::to_string(body.size()) +
                                           " bytes; at most " + std::to_string(kValueBytesMax) +
                                           " are allowed"};
  }
  const Parts all = parts();
  std::uint64_t acknowledged = 0;
  for (const Acknowledgement& ack : all.acks) acknowledged += ack.settlement.numbers().size();
  if (all.count > kBatchMessagesMax || acknowledged > kBatchMessagesMax) {
    return Error{ErrorCode::too_large,
                 "the transaction publishes or acknowledges more than 4000 messages"};
  }
  if (!all.is_whole || all.count + acknowledged == 0 ||
      !std::ranges::all_of(all.acks, is_valid_ack) ||
      !std::ranges::all_of(all.sections, is_valid_section)) {
    return Error{ErrorCode::bad_request,
                 "invalid message: its id may have 300 bytes, and its delay 365 days"};
  }
  if (all.transaction.empty()) return {};
  std::set<std::string_view> topics;
  for (const Section& each : all.sections)
    topics.insert(each.list.substr(0, topic_of(each.list).size() + kTopicInfix.size()));
  return check_publishing_transaction(all.transaction, topics);
}

std::string Append::text(const TextContext& context) const {
  const Parts all = parts();
  const std::vector<Publication> shown = publications_of(all.sections, context.items_max);
  std::string text = text_of_publishing(all.transaction, shown, all.count, context);
  for (std::size_t i = 0; i < std::min(all.acks.size(), context.items_max); ++i) {
    std::string list;
    all.acks[i].settlement.append_to(list);
    text += (text.empty() ? "" : "; ") + Settle{{all.acks[i].group, list}}.text(context);
  }
  return text;
}

Fields Append::fields() const {
  const Parts all = parts();
  Fields fields = fields_of_publishing(all.transaction, publications_of(all.sections));
  std::vector<Fields> acks;
  for (const auto& [group, settlement] : all.acks) {
    Fields& ack = acks.emplace_back(Fields{{"topic", topic_of(group)},
                                           {"group", group_of(group)},
                                           {"message", settlement.message.value()}});
    if (settlement.further > 0) ack.emplace_back("last", settlement.numbers().last.value());
  }
  if (!acks.empty()) fields.emplace_back("acknowledges", std::move(acks));
  if (after != Sequence(0)) fields.emplace_back("after", after.value());
  return fields;
}

}  // namespace paxledger::kv

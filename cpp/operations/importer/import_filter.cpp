#include "operations/importer/import_filter.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "core/kv/topics_as_keys/status.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::importer {
namespace {

struct RecipeKey {
  bool is_claim = false;  // of a lock or a message, by a process
  bool is_of_topic = false;
  Revision message;  // that it refers to
};

RecipeKey recipe_key(std::string_view key, std::string_view value) {
  const std::string_view name = key.substr(0, key.find('#'));
  if (name.empty() || name == key) return {};
  const Revision number = recipes::number_in(key);
  if (recipes::lock_queue(name).contains(key)) return {.is_claim = number != Revision(0)};
  const kv::TopicKeys topic(name);
  if (!key.starts_with(topic.prefix)) return {};
  if (!key.starts_with(topic.groups_prefix())) {
    const bool names_no_message =
        key.starts_with(kv::as_keys::time_prefix(topic)) || key.starts_with(topic.id_prefix());
    return {false, true, names_no_message ? Revision(0) : number};
  }
  const std::string_view rest = key.substr(topic.groups_prefix().size());
  const kv::GroupKeys group{topic, std::string(rest.substr(0, rest.find('#')))};
  return {key.starts_with(group.held_prefix()) || key.starts_with(group.holder_prefix()), true,
          key == group.cursor_key() ? kv::GroupKeys::parse_cursor(value) : number};
}

}  // namespace

Result<bool> ImportFilter::admit(std::string_view key, std::string_view value, bool has_lease) {
  const RecipeKey kind = recipe_key(key, value);
  const bool is_unwanted =
      (has_lease && choices_.leased == "skip") || (kind.is_of_topic && choices_.topics == "skip");
  if (is_unwanted || kind.is_claim) {
    if (!is_unwanted) claims_.add(key);
    ++skipped_;
    return false;
  }
  if (kind.is_of_topic) RETURN_IF_ERROR(check_topic_key(key, kind.message));
  if (has_lease && choices_.leased.empty()) {
    return Error{ErrorCode::bad_request,
                 fmt::format("{} has a lease or a time to live, which a file does not keep. Pass "
                             "--leased skip, or --leased keep to make such keys permanent",
                             shorten(key))};
  }
  return true;
}

Result<void> ImportFilter::check_topic_key(std::string_view key, Revision message) {
  // The key `published` stands for messages that a file of keys does not have.
  if (kv::is_reserved_for_messages(key)) {
    return Error{ErrorCode::bad_request,
                 fmt::format("the topic {} has messages, which cannot be imported as keys. Move "
                             "topics with `backup` and `restore`, or pass --topics skip",
                             shorten(kv::topic_of(key)))};
  }
  if (!choices_.topics.empty()) return check_message_number(key, message);
  return Error{
      ErrorCode::bad_request,
      fmt::format("{} belongs to a topic. If this cluster has one of that name, its groups "
                  "can miss or repeat messages. Pass --topics skip, or --topics keep",
                  shorten(key))};
}

// A new message is numbered by its revision, and must sort after all messages and cursors.
Result<void> ImportFilter::check_message_number(std::string_view key, Revision number) {
  if (number <= reached_) return {};
  ASSIGN_OR_RETURN(revision, read_revision_(key));
  reached_ = revision;
  if (number <= reached_) return {};
  return Error{
      ErrorCode::bad_request,
      fmt::format("the topic {} has reached revision {}, and this cluster only {}, so new "
                  "messages would be lost. Move topics with `backup` and `restore`, or "
                  "pass --topics skip",
                  shorten(key.substr(0, key.find('#'))), number.value(), reached_.value())};
}

void ImportFilter::warn(const Observer& observer) const {
  if (claims_.count == 0) return;
  const std::string more = claims_.count == 1 ? "" : fmt::format(" and {} more", claims_.count - 1);
  observer.warn(fmt::format(
      "{}{}: skipped, because a lock or a message would stay held for ever without its lease",
      shorten(claims_.first), more));
}

}  // namespace paxledger::importer

#include "tools/cli/history/difference_list.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "base/os/wall_clock.hpp"
#include "tools/cli/history/diff_view.hpp"

namespace paxledger::cli {
namespace {

void set_side(Json& json, const std::string& name, std::string_view key,
              std::optional<std::string_view> value, const value_diff::Options& options) {
  if (value && value_diff::hides_secrets(key, *value, options)) {
    json[name + "_hidden"] = true;
  } else if (value) {
    set_bytes(json, name, *value);
  }
}

struct ChangeLabel {
  const char* word;
  char mark;
};

ChangeLabel label_of(const ValueChange& values, bool is_new) {
  if (!values.after) return {"deleted", '-'};
  if (is_new) return {"created", '+'};
  return {"changed", '~'};
}

}  // namespace

void add_style_options(Command& command, DifferenceStyle& style) {
  command.option("--diff", style.by_lines, "Show the lines that differ");
  command.option("--full", style.full, "Do not cut times, keys and values");
  command.option("--show-secrets", style.readable.show_secrets,
                 "Show the data of Kubernetes Secrets");
}

std::string short_time(Timestamp time) {
  const std::string today = format_time(os::wall_now().microseconds());
  std::string text = format_time(time.microseconds());
  const std::size_t date_end = text.find('T');
  text = text.substr(0, text.find('.')) + "Z";
  text[date_end] = ' ';
  return today.starts_with(text.substr(0, date_end)) ? text.substr(date_end + 1) : text;
}

void set_time(Json& json, const kv::PastChange& change, const client::Outages& outages) {
  json["time"] = format_time(change.time.microseconds());
  if (outages.lacks_time(change.revision)) json["time_unknown"] = true;
}

std::string DifferenceList::cell(std::string_view key, std::string_view value) const {
  constexpr std::size_t kColumns = 24;
  if (value.empty()) return "\"\"";
  const bool is_whole = style_.full && !value_diff::hides_secrets(key, value, style_.readable);
  std::string text =
      is_whole ? escape(value) : value_diff::summary_of(key, value, kColumns, style_.readable);
  // Escape the arrow, or one value could look like an old and a new one.
  for (std::size_t at = 0; (at = text.find("→", at)) != std::string::npos;)
    text.replace(at, std::string_view("→").size(), "\\u{2192}");
  return text;
}

Result<void> DifferenceList::add(const kv::Difference& difference) const {
  const kv::PastChange& last = difference.last;
  ValueChange values{last.key.view()};
  if (difference.before) values.before = difference.before->value.view();
  if (last.value) values.after = last.value->view();
  if (style_.is_backwards) std::swap(values.before, values.after);
  const bool is_new = style_.is_history ? last.version == 1 : !values.before;
  const ChangeLabel label = label_of(values, is_new);
  if (options_.json()) {
    Json json{{"change", label.word}};
    set_bytes(json, "key", values.key);
    set_side(json, "before", values.key, values.before, style_.readable);
    set_side(json, "after", values.key, values.after, style_.readable);
    json["revision"] = last.revision.value();
    if (!style_.is_from_backup) {
      set_time(json, last, outages_);
      json["user"] = last.user;
    }
    if (style_.by_lines) json.update(diff_json(values, style_.readable));
    listing_.add_item(json);
    return listing_.flush_if_large();
  }
  // The key is never cut, because an undo must show which one it writes.
  const std::string name = fmt::format("{} {}", label.mark, escape(values.key));
  const std::string revision = std::to_string(last.revision.value());
  const std::string user = last.user.empty() ? "-" : escape(last.user);
  std::string time = style_.full ? format_time(last.time.microseconds()) : short_time(last.time);
  if (outages_.lacks_time(last.revision)) time = kUnknownTime;
  if (style_.by_lines) {
    const std::string origin =
        style_.is_from_backup ? "" : fmt::format("revision {}  {}  {}  ", revision, time, user);
    listing_.add_text(fmt::format("{}{}\n{}\n", origin, name, diff_text(values, style_.readable)));
    return listing_.flush_if_large();
  }
  std::string shown = values.before ? cell(values.key, *values.before) : "";
  if (values.before && values.after) shown += " → ";
  if (values.after) shown += cell(values.key, *values.after);
  std::vector row{name, shown};
  if (!style_.is_from_backup) row.insert(row.end(), {revision, user, time});
  listing_.add_row(std::move(row));
  return listing_.flush_if_large();
}

}  // namespace paxledger::cli

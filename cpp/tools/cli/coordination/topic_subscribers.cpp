#include "tools/cli/coordination/topic_subscribers.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/try.hpp"
#include "client/bus/all_messages.hpp"
#include "client/history/diff.hpp"
#include "core/recipes/recipe.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {
namespace {

Result<client::SubscriberStart> subscriber_start(const SubscriberEdit& edit,
                                                 std::optional<std::uint64_t> first,
                                                 bool skips_old) {
  if (first.value_or(0) > 0) return client::SubscriberStart(kv::Moment{Revision(*first - 1), {}});
  if (!edit.since && !skips_old) return client::SubscriberStart();
  ASSIGN_OR_RETURN(since, reader_start_of(edit.since));
  return client::SubscriberStart(since);
}

std::string reader_cell(const client::SubscriberStatus& subscriber) {
  if (subscriber.holder.empty()) return "-";
  const std::string holder = shorten(subscriber.holder);
  return subscriber.waiting == 0 ? holder
                                 : fmt::format("{} ({} waiting)", holder, subscriber.waiting);
}

// Returns those whose unread messages are not all kept by their topics.
Result<Subscribers> find_endangered_subscribers(client::Client& client, const kv::Moment& before) {
  client::SubscriberQuery query{.planned_prune = before.revision.value_or(Revision(UINT64_MAX))};
  if (before.time) {
    // Without an answer, as on full disks, assume that all history goes.
    const client::CallOptions call{.deadline = std::chrono::seconds(2)};
    const auto revision = client::await<Result<Revision>>(
        [&](const auto& done) { client::find_revision(client, before, call, done); });
    if (revision) query.planned_prune = *revision;
  }
  ASSIGN_OR_RETURN(all, client::await<Result<Subscribers>>([&](const auto& done) {
                     client::list_subscribers(client, query, {}, done);
                   }));
  std::erase_if(all, [](const client::SubscriberStatus& each) {
    return each.pruning == client::SubscriberStatus::Pruning::safe || each.is_lag_exact;
  });
  return all;
}

}  // namespace

Result<kv::Moment> reader_start_of(const std::optional<std::string>& since) {
  if (since == client::kSinceAllText) return client::kSinceAll;
  return moment_of("--since", since);
}

void add_subscriber_options(Command& command, SubscriberEdit& edit, arguments::Words& earlier) {
  const auto add = [&](const char* name, std::optional<std::string>& target, const char* help) {
    command.option(name, target, help).shown_as("NAME").needs("topic").excluded = earlier;
    earlier.emplace_back(name);
  };
  add("--add-subscriber", edit.added,
      "Make a named subscriber, so that it misses no later message");
  add("--delete-subscriber", edit.deleted, "Delete a named subscriber");
  add("--rewind-subscriber", edit.rewound,
      "Move a subscriber to the kept messages, or as --message, --since or --new says");
  add_moment(command, "--since", edit.since,
             "The subscriber gets the messages after this moment, or `all` that are left");
}

client::Outcome edit_subscriber(client::Client& client, const std::string& topic,
                                const SubscriberEdit& edit, std::optional<std::uint64_t> first,
                                bool skips_old) {
  const auto& name = edit.added ? edit.added : edit.deleted ? edit.deleted : edit.rewound;
  if (!name) return {};
  if (const auto valid = recipes::check_name("subscriber", *name); !valid) {
    return client::Outcome::of(valid.error());
  }
  const auto start = subscriber_start(edit, first, skips_old);
  if (!start) return client::Outcome::of(start.error());
  const client::SubscriberKeys keys(topic, *name);
  client::Outcome outcome = client::await([&](const auto& done) {
    if (edit.added) return client::create_subscriber(client, keys, *start, done);
    if (edit.rewound) return client::rewind_subscriber(client, keys, *start, done);
    client::remove_subscriber(client, keys, done);
  });
  if (!outcome.ok() || outcome.count > 0) return outcome;
  if (edit.deleted) return client::Outcome::of(keys.missing());
  // --new leaves it alone, so that a script can run twice.
  if (edit.since || first) {
    return client::Outcome::of(
        {ErrorCode::bad_request,
         fmt::format(
             "the subscriber {} exists, and keeps its place; to move it, use --rewind-subscriber",
             shorten(*name))});
  }
  return outcome;
}

Result<Subscribers> find_subscribers(const Connection& connection, const std::string& prefix,
                                     const std::vector<kv::TopicStatus>& topics) {
  if (topics.empty()) return Subscribers();
  client::SubscriberQuery query{prefix};
  if (connection.configuration) query.history = connection.configuration->history.age_max;
  ASSIGN_OR_RETURN(all, client::await<Result<Subscribers>>([&](const auto& done) {
                     client::list_subscribers(*connection.client, query, {}, done);
                   }));
  std::erase_if(all, [&](const client::SubscriberStatus& each) {
    return std::ranges::find(topics, each.topic, &kv::TopicStatus::name) == topics.end();
  });
  return all;
}

Json subscribers_json(const Subscribers& subscribers, const std::string& topic) {
  Json list = Json::array();
  for (const client::SubscriberStatus& each : subscribers) {
    if (each.topic != topic) continue;
    Json& json = list.emplace_back();
    set_bytes(json, "name", each.name);
    json.update({{"place", each.place.value()},
                 {"lag", each.lag},
                 {"lag_exact", each.is_lag_exact},
                 {"age_s", each.age_s ? Json(*each.age_s) : Json()},
                 {"holder", each.holder.empty() ? Json() : Json(each.holder)},
                 {"waiting", each.waiting},
                 {"pruning", client::to_string(each.pruning)}});
  }
  return list;
}

std::string subscribers_text(const Subscribers& subscribers, bool names_topic) {
  if (subscribers.empty()) return {};
  Rows rows{{"TOPIC", "SUBSCRIBER", "PLACE", "LAG", "OLDEST", "READER", "PRUNING"}};
  for (const client::SubscriberStatus& each : subscribers) {
    rows.push_back({shorten(each.topic), shorten(each.name), std::to_string(each.place.value()),
                    fmt::format("{}{}", each.lag, each.is_lag_exact ? "" : "+"),
                    each.age_s ? seconds_cell(static_cast<std::uint64_t>(*each.age_s)) : "-",
                    reader_cell(each), std::string(client::to_string(each.pruning))});
  }
  if (!names_topic) {
    for (auto& row : rows) row.erase(row.begin());
  }
  return "\n" + format_table(rows);
}

Result<void> check_prune_spares_subscribers(client::Client& client, const kv::Moment& before) {
  constexpr std::size_t kNamesMax = 20;
  const auto endangered = find_endangered_subscribers(client, before);
  if (!endangered) {
    return Error{endangered.error().code,
                 "cannot check whether named subscribers would lose messages: " +
                     endangered.error().message +
                     ". To prune without that check, add --accept-data-loss"};
  }
  if (endangered->empty()) return {};

  std::vector<std::string> names;
  for (const client::SubscriberStatus& each : *endangered) {
    if (names.size() == kNamesMax) {
      names.push_back(fmt::format("{} more", endangered->size() - kNamesMax));
      break;
    }
    names.push_back(
        fmt::format("the subscriber {} of the topic {}", escape(each.name), escape(each.topic)));
  }
  const bool is_unknown = endangered->front().pruning == client::SubscriberStatus::Pruning::unknown;
  const char* const advice =
      is_unknown ? "That is unknown until an upgrade or a repair has ended; see `paxledger status`"
                 : "Let the readers catch up, or prune less";
  return Error{ErrorCode::bad_request,
               fmt::format("this prune may delete unread messages of {}. {}. To give these "
                           "messages up, add --accept-data-loss",
                           fmt::join(names, ", "), advice)};
}

std::string seconds_cell(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{}s", seconds);
  return seconds < 7200 ? fmt::format("{}m", seconds / 60) : fmt::format("{}h", seconds / 3600);
}

}  // namespace paxledger::cli

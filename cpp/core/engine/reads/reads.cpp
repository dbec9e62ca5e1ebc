#include "core/engine/reads/reads.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::engine {

namespace {

void hash_into(StateHasher& hasher, const Lookup& lookup) {
  const auto& [key] = lookup;
  hasher.add(key);
}
void hash_into(StateHasher& hasher, const Scan& scan) {
  const auto& [prefix, after, count_max, bytes_max, at] = scan;
  hasher.add(prefix, after, count_max, bytes_max, at);
}

void hash_into(StateHasher& hasher, const View& view) {
  hasher.add(view.transaction, view.revision, view.page_bytes);
}

void hash_into(StateHasher& hasher, const Poll& poll) {
  hasher.add(poll.query.range.from, poll.query.range.to, poll.waits_until);
}
void hash_into(StateHasher& hasher, const kv::LeaseQuery& query) {
  hasher.add(query.first, query.count_max);
}
void hash_into(StateHasher& hasher, const kv::TopicQuery& query) {
  hasher.add(query.prefix, query.from);
}
void hash_into(StateHasher& hasher, const Prove& prove) {
  const auto& [range, known, at, bytes_max, prefix, is_unlogged, knows_runs] = prove;
  hasher.add(range.from, range.to, known, at, bytes_max, prefix, is_unlogged, knows_runs);
}

}  // namespace

void Reader::hash_into(StateHasher& hasher) const {
  hasher.add(who.index(), expires);
  if (const auto* origin = std::get_if<RemoteOrigin>(&who)) return hasher.add(*origin);
  const auto& [request, consistency, what, deadline] = std::get<ClientRead>(who);
  hasher.add(request, consistency, what.index(), deadline);
  std::visit([&](const auto& wanted) { engine::hash_into(hasher, wanted); }, what);
}

void Reads::add(Reader reader) {
  no_expiry_before_ = std::min(next_expiry(), reader.expires);
  waiting_.push_back(std::move(reader));
  ++size_;
}

bool Reads::needs_round(bool leads, Instant now) {
  begins_at_ = Instant::never();
  if (!rounds_.empty() && rounds_.back().is_probe != leads) abandon_rounds();
  if (waiting_.empty()) wait_.on_empty(!rounds_.empty());
  return !waiting_.empty() && (rounds_.empty() || is_late(now));
}

bool Reads::is_due(Instant now) {
  const Instant due = wait_.leaves_at(waiting_.size(), 0, false, now);
  if (due > now) begins_at_ = due;
  return due <= now;
}

const Reads::Round& Reads::begin(Round round) {
  invariant(!waiting_.empty(), "a round of reads begins only if a reader waits");
  invariant(rounds_.empty() || is_late(round.sent_at), "only a late round has another beside it");
  std::erase_if(rounds_, [](const Round& earlier) { return earlier.readers.empty(); });
  wait_.on_proposed(round.sent_at);
  round.id = next_round_++;
  round.readers.swap(waiting_);
  return rounds_.emplace_back(std::move(round));
}

const Reads::Round& Reads::begin_probe(Slot index, Instant now) {
  Round probe{.is_probe = true, .index = index, .sent_at = now};
  if (rounds_.empty() && fastest_.is_known(now)) probe.widens_at = now + fastest_.max_wait();
  return begin(std::move(probe));
}

bool Reads::awaits(NodeId voter) const {
  const Round& probe = newest_round();
  if (probe.votes.contains(voter)) return false;
  return probe.widens_at == Instant::never() || fastest_.voters().contains(voter);
}

bool Reads::widen_if_late(Instant now) {
  if (rounds_.empty() || now < rounds_.back().widens_at) return false;
  rounds_.back().widens_at = Instant::never();
  rounds_.back().sent_at = now;
  return true;
}

bool Reads::take_resend(Instant now) {
  if (!is_late(now) || !waiting_.empty()) return false;
  rounds_.back().sent_at = now;
  return true;
}

const Reads::Round* Reads::on_ack(std::uint64_t id, NodeId from,
                                  const paxos::Membership& membership) {
  const auto answered = std::ranges::find(rounds_, id, &Round::id);
  if (answered == rounds_.end() || !answered->is_probe) return nullptr;
  const Round* confirmed = nullptr;
  for (Round& probe : std::ranges::subrange(rounds_.begin(), std::next(answered))) {
    probe.votes.insert(from);
    if (membership.is_quorum(probe.votes)) confirmed = &probe;
  }
  return confirmed;
}

bool Reads::is_open_question(std::uint64_t id, NodeId asked) const {
  return std::ranges::any_of(rounds_, [&](const Round& round) {
    return !round.is_probe && round.id == id && round.asked == asked;
  });
}

std::vector<RemoteOrigin> Reads::finish_round(std::uint64_t id, Slot index, Instant now) {
  const auto last = std::ranges::find(rounds_, id, &Round::id);
  invariant(last != rounds_.end(), "only an open round of reads succeeds");
  wait_.on_answered(last->readers.size(), now);
  if (rounds_.size() == 1 && last->is_probe && last->widens_at == Instant::never()) {
    fastest_.remember(last->votes, now - last->sent_at, now);
  }
  std::vector<RemoteOrigin> remote;
  for (Round& round : std::ranges::subrange(rounds_.begin(), std::next(last))) {
    for (auto& reader : round.readers) {
      if (const auto* origin = std::get_if<RemoteOrigin>(&reader.who)) {
        remote.push_back(*origin);
      } else {
        indexed_[index].push_back(std::move(reader));
      }
    }
  }
  size_ -= remote.size();
  rounds_.erase(rounds_.begin(), std::next(last));
  return remote;
}

void Reads::abandon_rounds() {
  fastest_.forget();  // The leader or the voters may have changed.
  for (; !rounds_.empty(); rounds_.pop_back()) {
    std::vector<Reader>& readers = rounds_.back().readers;
    waiting_.insert(waiting_.begin(), std::make_move_iterator(readers.begin()),
                    std::make_move_iterator(readers.end()));
  }
}

std::vector<ClientRead> Reads::take_ready(Slot applied) {
  std::vector<ClientRead> ready;
  while (!indexed_.empty() && indexed_.begin()->first <= applied) {
    for (auto& reader : indexed_.begin()->second) {
      ready.push_back(std::move(std::get<ClientRead>(reader.who)));
    }
    indexed_.erase(indexed_.begin());
  }
  size_ -= ready.size();
  return ready;
}

std::vector<Reader> Reads::take_expired(Instant now) {
  std::vector<Reader> expired;
  if (next_expiry() > now) return expired;
  no_expiry_before_ = Instant::never();
  const auto is_over = [&](Reader& reader) {
    if (reader.expires > now) {
      no_expiry_before_ = std::min(no_expiry_before_, reader.expires);
      return false;
    }
    expired.push_back(std::move(reader));
    return true;
  };
  std::erase_if(waiting_, is_over);
  for (Round& round : rounds_) std::erase_if(round.readers, is_over);
  for (auto entry = indexed_.begin(); entry != indexed_.end();) {
    std::erase_if(entry->second, is_over);
    entry = entry->second.empty() ? indexed_.erase(entry) : std::next(entry);
  }
  size_ -= expired.size();
  return expired;
}

void Reads::describe(std::vector<QueuedItem>& items, std::size_t count_max) const {
  const auto describe_reader = [&](const Reader& reader) {
    const auto* read = std::get_if<ClientRead>(&reader.who);
    if (read == nullptr || items.size() >= count_max) return;
    QueuedItem item;
    item.stage = QueuedItem::Stage::read;
    if (const auto* lookup = std::get_if<Lookup>(&read->what)) {
      item.what = "get " + printable(lookup->key.view());
    } else if (std::holds_alternative<View>(read->what)) {
      item.what = "view";
    } else if (const auto* poll = std::get_if<Poll>(&read->what)) {
      item.what = "watch " + printable(poll->query.range.from);
    } else if (std::holds_alternative<kv::LeaseQuery>(read->what)) {
      item.what = "leases";
    } else if (std::holds_alternative<kv::TopicQuery>(read->what)) {
      item.what = "topics";
    } else if (const auto* prove = std::get_if<Prove>(&read->what)) {
      item.what = "prove " + printable(prove->range.from);
    } else {
      item.what = "scan " + printable(std::get<Scan>(read->what).prefix.view());
    }
    items.push_back(std::move(item));
  };
  for (const auto& reader : waiting_) describe_reader(reader);
  for (const Round& round : rounds_) std::ranges::for_each(round.readers, describe_reader);
  for (const auto& [index, readers] : indexed_) {
    std::for_each(readers.begin(), readers.end(), describe_reader);
  }
}

void Reads::hash_into(StateHasher& hasher) const {
  // The limits and the interval are those of the settings, and the size follows from the readers.
  const auto& [limits, resend_interval, next_round, waiting, rounds, indexed, size,
               no_expiry_before, wait, fastest, begins_at, ask_at] = *this;
  hasher.add(next_round, rounds.size(), waiting, indexed, next_expiry(), wait, fastest, begins_at,
             ask_at);
  for (const auto& [id, is_probe, asked, index, sent_at, widens_at, votes, readers] : rounds) {
    hasher.add(id, is_probe, asked, index, sent_at, widens_at, votes, readers);
  }
}

}  // namespace paxledger::engine

#include "engine/reads/reads.hpp"

#include <algorithm>
#include <iterator>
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
  const auto& [range, known, at, bytes_max, prefix, is_unlogged] = prove;
  hasher.add(range.from, range.to, known, at, bytes_max, prefix, is_unlogged);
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
}

bool Reads::needs_round(bool leads) {
  begins_at_ = Instant::never();
  if (round_ && round_->is_probe != leads) abandon_round();
  if (waiting_.empty()) wait_.on_empty(round_.has_value());
  return !round_ && !waiting_.empty();
}

bool Reads::is_due(Instant now) {
  const Instant due = wait_.leaves_at(waiting_.size(), 0, false, now);
  if (due > now) begins_at_ = due;
  return due <= now;
}

const Reads::Round& Reads::begin(Round round) {
  invariant(!round_ && !waiting_.empty(),
            "a round of reads begins only if none is running and a reader waits");
  wait_.on_proposed(round.sent_at);
  round.id = next_round_++;
  round.readers.swap(waiting_);
  return round_.emplace(std::move(round));
}

const Reads::Round& Reads::begin_probe(Slot index, Instant now) {
  Round probe{.is_probe = true, .index = index, .sent_at = now};
  if (fastest_.is_known(now)) probe.widens_at = now + fastest_.patience();
  return begin(std::move(probe));
}

bool Reads::awaits(NodeId voter) const {
  if (round_->votes.contains(voter)) return false;
  return round_->widens_at == Instant::never() || fastest_.voters().contains(voter);
}

bool Reads::widen_if_late(Instant now) {
  if (!round_ || now < round_->widens_at) return false;
  round_->widens_at = Instant::never();
  round_->sent_at = now;
  return true;
}

bool Reads::on_ack(std::uint64_t id, NodeId from, const paxos::Membership& membership) {
  if (!round_ || !round_->is_probe || round_->id != id) return false;
  round_->votes.insert(from);
  return membership.is_quorum(round_->votes);
}

std::vector<RemoteOrigin> Reads::finish_round(Slot index, Instant now) {
  wait_.on_answered(round_->readers.size(), now);
  if (round_->is_probe && round_->widens_at == Instant::never()) {
    fastest_.remember(round_->votes, now - round_->sent_at, now);
  }
  std::vector<RemoteOrigin> remote;
  for (auto& reader : round_->readers) {
    if (const auto* origin = std::get_if<RemoteOrigin>(&reader.who)) {
      remote.push_back(*origin);
    } else {
      indexed_[index].push_back(std::move(reader));
      ++indexed_count_;
    }
  }
  round_.reset();
  return remote;
}

void Reads::abandon_round() {
  fastest_.forget();  // The leader or the voters may have changed.
  if (!round_) return;
  waiting_.insert(waiting_.begin(), std::make_move_iterator(round_->readers.begin()),
                  std::make_move_iterator(round_->readers.end()));
  round_.reset();
}

std::vector<ClientRead> Reads::take_ready(Slot applied) {
  std::vector<ClientRead> ready;
  while (!indexed_.empty() && indexed_.begin()->first <= applied) {
    for (auto& reader : indexed_.begin()->second) {
      ready.push_back(std::move(std::get<ClientRead>(reader.who)));
    }
    indexed_count_ -= indexed_.begin()->second.size();
    indexed_.erase(indexed_.begin());
  }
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
  if (round_) std::erase_if(round_->readers, is_over);
  for (auto entry = indexed_.begin(); entry != indexed_.end();) {
    indexed_count_ -= std::erase_if(entry->second, is_over);
    entry = entry->second.empty() ? indexed_.erase(entry) : std::next(entry);
  }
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
  if (round_) std::for_each(round_->readers.begin(), round_->readers.end(), describe_reader);
  for (const auto& [index, readers] : indexed_) {
    std::for_each(readers.begin(), readers.end(), describe_reader);
  }
}

void Reads::hash_into(StateHasher& hasher) const {
  // The limits are those of the settings, and the count is that of what is indexed.
  const auto& [limits, next_round, waiting, round, indexed, indexed_count, no_expiry_before, wait,
               fastest, begins_at, ask_at] = *this;
  hasher.add(next_round, round.has_value(), waiting, indexed, next_expiry(), wait, fastest,
             begins_at, ask_at);
  if (!round) return;
  const auto& [id, is_probe, asked, index, sent_at, widens_at, votes, readers] = *round;
  hasher.add(id, is_probe, asked, index, sent_at, widens_at, votes, readers);
}

}  // namespace paxledger::engine

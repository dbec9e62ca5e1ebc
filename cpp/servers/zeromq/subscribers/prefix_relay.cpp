#include "servers/zeromq/subscribers/prefix_relay.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kRelayOutputBytesGoal = std::size_t{16} << 10;
constexpr std::size_t kBytesPerChange = 80;  // beside its prefix

}  // namespace

PrefixRelay::PrefixRelay(Connection& connection, PrefixBoard& board)
    : connection_(connection), board_(board) {
  board_.listen(this, [this](std::string_view prefix, bool is_wanted) { note(prefix, is_wanted); });
}

// The changes of a prefix alternate, so a second one undoes the first.
void PrefixRelay::note(std::string_view prefix, bool is_wanted) {
  if (prefix.empty()) return;
  const auto [change, is_new] = changes_.emplace(prefix, is_wanted);
  if (!is_new) return drop(change);
  held_bytes_ += kBytesPerChange + prefix.size();
  connection_.wake();
}

void PrefixRelay::drop(Changes::iterator change) {
  held_bytes_ -= kBytesPerChange + change->first.size();
  changes_.erase(change);
}

void PrefixRelay::on_output_empty() {
  const bool as_command = connection_.peer().has_commands;
  while (!changes_.empty() && connection_.output_bytes() < kRelayOutputBytesGoal) {
    const auto& [prefix, is_wanted] = *changes_.begin();
    const auto append = is_wanted ? zmtp::append_subscription : zmtp::append_cancel;
    append(connection_.out(), prefix, as_command);
    drop(changes_.begin());
  }
}

}  // namespace paxledger::zeromq

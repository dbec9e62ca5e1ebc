#include "sim/run/timeline.hpp"

#include <utility>

namespace paxledger::sim {

Timeline::Timeline(Plan plan, Simulation::Watcher watcher, bool texts,
                   std::function<void()> on_restart)
    : plan_(std::move(plan)),
      watcher_(std::move(watcher)),
      texts_(texts),
      on_restart_(std::move(on_restart)),
      simulation_(std::make_unique<Simulation>(plan_, watcher_, texts_)) {}

// --- inputs ---------------------------------------------------------------------------------

// An input is recorded before it acts, so that one that breaks an invariant is repeated too.
void Timeline::record(Action action) {
  if (is_finished_) return;
  drop_future();
  inputs_.push_back({now(), simulation_->events_done(), std::move(action)});
  done_ = inputs_.size();
}

void Timeline::drop_future() {
  inputs_.resize(done_);
}

void Timeline::at(Duration when, Fault fault) {
  record([=](Simulation& simulation) { simulation.at(when, fault); });
  simulation_->at(when, std::move(fault));
}

void Timeline::apply(Fault fault) {
  const Action action = [fault = std::move(fault)](Simulation& simulation) {
    simulation.apply(fault);
  };
  record(action);
  action(*simulation_);
}

std::size_t Timeline::request(NodeId node, Operation::Kind kind, std::string key, std::string value,
                              Duration timeout) {
  record([=](Simulation& simulation) { simulation.request(node, kind, key, value, timeout); });
  return simulation_->request(node, kind, std::move(key), std::move(value), timeout);
}

// --- time -----------------------------------------------------------------------------------

bool Timeline::is_input_due() const {
  return is_in_past() && inputs_[done_].at <= now() &&
         inputs_[done_].events_before <= simulation_->events_done();
}

bool Timeline::step(Duration end) {
  if (!is_in_past() || inputs_[done_].at > end) return simulation_->step(end);
  const Input& next = inputs_[done_];
  if (simulation_->events_done() < next.events_before && simulation_->step(next.at)) return true;
  // No event is left before the input, so this only moves the clock.
  if (now() < next.at) simulation_->run_until(next.at);
  // Also after a failure: the run has then come as far as it did the first time.
  do {
    ++repeated_;
    const Action& action = inputs_[done_++].action;
    if (action) action(*simulation_);
  } while (is_input_due());
  return true;
}

void Timeline::run_until(Duration end) {
  while (is_in_past() && step(end)) {
  }
  simulation_->run_until(end);
}

void Timeline::leave_instant() {
  drop_future();
  simulation_->leave_instant();
}

RunResult Timeline::finish(std::function<void()> poll) {
  record({});
  is_finished_ = true;
  return simulation_->finish(std::move(poll));
}

void Timeline::restart() {
  if (!is_in_past()) record({});
  ++restarts_;
  done_ = 0;
  is_finished_ = false;
  simulation_.reset();
  if (on_restart_) on_restart_();
  simulation_ = std::make_unique<Simulation>(plan_, watcher_, texts_);
}

Duration Timeline::end() const {
  return is_in_past() || is_finished_ ? inputs_.back().at : now();
}

}  // namespace paxledger::sim

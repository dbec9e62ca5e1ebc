// A simulated cluster that people watch and break in a browser.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <thread>

#include "sim/run/live_view.hpp"
#include "tools/console/source.hpp"

namespace paxledger::cli {

// Time stands still until somebody presses "Play". All pages show the same world, and any page
// may begin another one.
class PlayedWorld final : public console::Source {
 public:
  explicit PlayedWorld(sim::Plan plan);
  ~PlayedWorld() override;

  [[nodiscard]] std::shared_ptr<console::EventLog::Reader> read_events(
      console::Rights rights) override;
  [[nodiscard]] console::Json run(const console::Json& command, console::Rights rights) override;
  void close() override;

 private:
  void begin(sim::Plan plan);
  [[nodiscard]] console::Json first_event() const;
  // Tells a broken invariant to the view.
  template <class Work>
  void guarded(const Work& work);
  void publish();
  void play();

  std::mutex mutex_;
  std::unique_ptr<sim::Timeline> timeline_;
  std::unique_ptr<sim::LiveView> view_;
  console::EventLog events_;
  std::atomic<bool> ended_ = false;
  std::thread thread_;
};

}  // namespace paxledger::cli

// Measures watches, leases and locks of a cluster, and prints one number.
//
//   paxledger_coordination WHAT NODES WATCHED SECONDS
//
// Writers get the addresses NODES, and watchers WATCHED. Both are separated by commas.
// bench/etcd/etcd_coordination does the same with etcd; bench/methods.md describes the loads.
#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <thread>

#include "base/text.hpp"
#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger {
namespace {

using client::Client;
using client::Clock;
using client::Outcome;
using Seconds = std::chrono::duration<double>;
using Again = std::function<void()>;

constexpr std::size_t kConnections = 16;
constexpr std::size_t kOutstanding = 64;
constexpr std::size_t kValueBytes = 256;
constexpr std::size_t kLeases = 10'000;

void require(bool is_ok, const std::string& message) {
  if (is_ok) return;
  std::cerr << "paxledger_coordination: " << message << "\n";
  std::_Exit(1);
}

class Load {
 public:
  Load(std::string nodes, std::string watched, Seconds length)
      : nodes_(std::move(nodes)), watched_(std::move(watched)), length_(length) {}

  // Events per second, summed over 100 watchers.
  double events(std::size_t outstanding) {
    for (std::size_t i = 0; i < 100; ++i)
      follow(connection(watched_, 1 + i % kConnections), [this](std::string_view) { ++count_; });
    for (std::size_t i = 0; i < outstanding; ++i) {
      repeat([this, key = "bench/" + std::to_string(i)](const Again& again) {
        connection(nodes_, 0).execute(kv::Put{key, value_}, {}, then(again, 0));
      });
    }
    return per_second();
  }

  // The 99th percentile of the time from a put to its event, in milliseconds.
  double delay(Duration interval) {
    follow(connection(watched_, 1), [this](std::string_view value) {
      const auto sent = Clock::time_point() + Clock::duration(std::stoll(std::string(value)));
      const std::lock_guard lock(mutex_);
      if (sent >= begin_) delays_.push_back(Seconds(Clock::now() - sent).count());
    });
    for (auto at = Clock::now(); at < begin_ + length_; at += interval) {
      std::this_thread::sleep_until(at);
      std::string value = std::to_string(Clock::now().time_since_epoch().count());
      value.resize(kValueBytes, ' ');
      connection(nodes_, 0).execute(kv::Put{"bench/delay", value}, {}, then([] {}, 0));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    const std::lock_guard lock(mutex_);
    std::ranges::sort(delays_);
    return 1000 * delays_.at((delays_.size() - 1) * 99 / 100);
  }

  // Renewals per second, by `senders` that each go round their share of the leases.
  double renewals(std::size_t senders, std::size_t per_request) {
    std::vector<std::vector<LeaseId>> shares(senders);
    for (std::size_t first = 0; first < kLeases; first += 1000) {
      std::vector<std::future<Outcome>> grants(1000);
      for (auto& grant : grants) grant = connection(nodes_, 0).execute(kv::GrantLease(60'000));
      for (std::size_t i = 0; i < grants.size(); ++i) {
        const Outcome granted = grants[i].get();
        require(granted.ok(), granted.message);
        shares[(first + i) % senders].push_back(kv::decode_lease_ids(granted.value.view()).at(0));
      }
    }
    begin_ = Clock::now() + kWarmUp;
    for (std::size_t i = 0; i < senders; ++i) {
      repeat([this, &client = connection(nodes_, i % kConnections), share = shares[i], per_request,
              at = std::make_shared<std::size_t>()](const Again& again) {
        std::vector<LeaseId> ids(per_request);
        for (LeaseId& id : ids) id = share[(*at)++ % share.size()];
        client.execute(kv::RenewLeases(kv::encode_lease_ids(ids)), {},
                       [done = then(again, per_request)](const Outcome& outcome) {
                         require(outcome.value.empty(), "a lease has ended");
                         done(outcome);
                       });
      });
    }
    return per_second();
  }

  // Hand-overs of one lock per second.
  double hand_overs() {
    for (std::size_t i = 0; i < kConnections; ++i) {
      repeat([this, &client = connection(nodes_, i)](const Again& again) {
        const auto hold = std::make_shared<client::Hold>(client);
        hold->run(std::make_unique<recipes::LockWaiter>("bench", "", 2'000), {}, {},
                  then([this, hold, again] { hold->release(then(again, 1)); }, 0));
      });
    }
    return per_second();
  }

 private:
  static constexpr auto kWarmUp = std::chrono::milliseconds(500);

  Client& connection(const std::string& addresses, std::size_t number) {
    const std::lock_guard lock(mutex_);
    auto& client = clients_[{addresses, number}];
    if (client) return *client;
    std::vector<std::string> endpoints = split(addresses, ',');
    for (std::string& endpoint : endpoints) endpoint.insert(0, "tcp://");
    auto made = Client::connect({.endpoints = endpoints, .deadline = std::chrono::seconds(30)});
    require(made.ok(), "cannot connect to " + addresses);
    return *(client = std::move(*made));
  }

  static void repeat(const std::function<void(const Again&)>& step) {
    step([step] { repeat(step); });
  }

  Client::Callback then(Again next, std::size_t counts) {
    return [this, next = std::move(next), counts](const Outcome& outcome) {
      require(outcome.ok(), outcome.message);
      count_ += counts;
      next();
    };
  }

  // Decodes every change, and hands on its value.
  static void follow(Client& client, std::function<void(std::string_view)> take) {
    const auto watch = std::make_shared<client::Watch>(
        client, client::WatchQuery{kv::KeyRange::of_prefix("bench/")}, client::CallOptions());
    const Outcome began =
        client::as_future<Outcome>([&](const auto& done) { watch->start(done); }).get();
    require(began.ok(), began.message);
    repeat([watch, take = std::move(take)](const Again& again) {
      for (auto next = watch->take(true); !next || !next->empty(); next = watch->take(true)) {
        require(next.ok(), "the watch has ended");
        for (const client::Change& change : *next) take(change.entry.value);
      }
      watch->when_ready(again);
    });
  }

  double per_second() {
    std::this_thread::sleep_until(begin_);
    const std::uint64_t before = count_;
    const auto began = Clock::now();
    std::this_thread::sleep_for(length_);
    return static_cast<double>(count_ - before) / Seconds(Clock::now() - began).count();
  }

  std::string nodes_;
  std::string watched_;
  Seconds length_;
  Clock::time_point begin_ = Clock::now() + kWarmUp;
  std::string value_ = std::string(kValueBytes, 'v');
  std::mutex mutex_;
  std::map<std::pair<std::string, std::size_t>, std::unique_ptr<Client>> clients_;
  std::atomic<std::uint64_t> count_ = 0;
  std::vector<double> delays_;  // in seconds
};

}  // namespace
}  // namespace paxledger

int main(int count, char** values) {
  using namespace paxledger;
  using std::chrono::milliseconds;
  const std::vector<std::string> arguments(values + 1, values + count);
  require(arguments.size() == 4, "expected WHAT NODES WATCHED SECONDS");
  Load load(arguments[1], arguments[2], Seconds(std::stod(arguments[3])));
  const std::map<std::string, std::function<double()>> measures = {
      {"events", [&] { return load.events(kOutstanding); }},
      {"many-events", [&] { return load.events(1000); }},
      {"delay", [&] { return load.delay(milliseconds(1)); }},
      {"lone-delay", [&] { return load.delay(milliseconds(20)); }},
      {"renewals", [&] { return load.renewals(kConnections, kLeases / kConnections); }},
      {"single-renewals", [&] { return load.renewals(kOutstanding, 1); }},
      {"hand-overs", [&] { return load.hand_overs(); }}};
  const auto measure = measures.find(arguments[0]);
  require(measure != measures.end(), "unknown load: " + arguments[0]);
  std::cout << std::fixed << measure->second() << "\n" << std::flush;
  std::_Exit(0);  // the load still runs
}

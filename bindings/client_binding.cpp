#include "client_binding.hpp"

#include <pybind11/native_enum.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "client/history/block_reader.hpp"
#include "client/membership/client_options.hpp"
#include "client/proofs/signer_keys.hpp"
#include "errors.hpp"
#include "network/config/configuration.hpp"
#include "transaction_binding.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Clock = std::chrono::steady_clock;

// Python bounds the requests that are pending, and makes others wait.
constexpr std::size_t kOutstandingMax = 1 << 20;
// How long the garbage collector may wait for a client that nobody closed: nothing can be thrown
// there, so no signal is handled.
constexpr auto kGarbageCloseTimeout = std::chrono::milliseconds(50);
// How long close() may take, from its beginning on.
constexpr auto kCloseMax = std::chrono::milliseconds(250);
// What is left once the session is closed takes far less.
constexpr auto kEndingMax = std::chrono::milliseconds(20);
// After such a wait was in vain, others do not wait for this long: one collection may find many.
constexpr auto kGarbagePause = std::chrono::seconds(1);
Clock::time_point garbage_paused_until;  // under the GIL

// Who waits for the end of a client, and the thread that ends it.
struct Ending {
  std::mutex mutex;
  std::condition_variable changed;
  bool over = false;  // under mutex
};

// Ends a client whose session is closed. In a thread of its own, for it may be in the middle of
// reading or writing a file, which can last and cannot be interrupted.
std::shared_ptr<Ending> end_aside(std::shared_ptr<client::Client> client) {
  auto ending = std::make_shared<Ending>();
  const auto last = std::make_shared<std::shared_ptr<client::Client>>(std::move(client));
  const auto end = [ending, last] {
    last->reset();
    const std::lock_guard lock(ending->mutex);
    ending->over = true;
    ending->changed.notify_all();
  };
  try {
    std::thread(end).detach();
  } catch (const std::system_error&) {  // no thread is to be had
    end();
  }
  return ending;
}

}  // namespace

ClientBinding::ClientBinding(client::Options options, std::optional<ledger::ClusterKeys> keys,
                             const std::filesystem::path& trust_file) {
  enter();
  auto connected = client::Client::connect(std::move(options));
  if (!connected) raise_error(connected.error());
  client_ = std::move(*connected);
  verifier_ = std::make_shared<client::Verifier>(*client_, std::move(keys), trust_file);
}

ClientBinding::~ClientBinding() {
  begin_close(false);
  if (!closing_) return;
  const Waiter counted;
  const auto now = Clock::now();
  bool ended = false;
  {
    const auto until = now < garbage_paused_until ? now : now + kGarbageCloseTimeout;
    const py::gil_scoped_release released;
    ended = closing_->wait_closed(until);
    if (!ended) closing_->begin_close(true);
    const auto ending = end_aside(std::move(closing_));
    std::unique_lock lock(ending->mutex);
    ended &= ending->changed.wait_until(lock, std::max(until, Clock::now()) + kEndingMax,
                                        [&] { return ending->over; });
  }
  if (!ended) garbage_paused_until = Clock::now() + kGarbagePause;
}

unsigned ClientBinding::check_usable() {
  enter();
  if (client_ == nullptr) raise_named("ClosedError", "the client is closed");
  if (is_forked()) {
    auto own = value_or_raise(client::Client::connect(client_->options()));
    auto verifier = verifier_->successor(*own);
    begin_close(false);
    client_ = std::move(own);
    verifier_ = std::move(verifier);
    close_source_ = std::stop_source();
    generation_ = client::fork_generation();
  }
  return generation_;
}

void ClientBinding::begin_close(bool abandon_session) {
  if (!is_forked()) close_source_.request_stop();
  // The threads that would end them do not exist in a fork. The memory is given up.
  if (is_forked())
    (void)new std::tuple(std::move(client_), std::move(closing_), std::move(verifier_));
  if (client_ != nullptr) {
    // Taken first: another thread, which may run while this one waits, finds a closed client.
    closing_ = std::move(client_);
    closing_since_ = Clock::now();
  }
  if (closing_) closing_->begin_close(abandon_session);
}

void ClientBinding::close() {
  begin_close(false);
  if (!closing_) return;
  const Waiter counted;
  std::shared_ptr<client::Client> closing = closing_;
  for (bool ended = false; !ended;) {
    {
      const py::gil_scoped_release released;
      ended = closing->wait_closed(Clock::now() + kSignalInterval);
    }
    if (ended) break;
    try {
      check_signals();
    } catch (const py::error_already_set&) {
      closing->begin_close(true);
      closing_.reset();
      (void)end_aside(std::move(closing));
      throw;
    }
  }
  closing_.reset();
  const auto ending = end_aside(std::move(closing));
  const auto until = std::max(closing_since_ + kCloseMax, Clock::now() + kEndingMax);
  (void)wait_for(ending->mutex, ending->changed, until, [&] { return ending->over; });
}

namespace {

std::shared_ptr<ClientBinding> make_client(std::vector<std::string> endpoints,
                                           std::optional<std::uint64_t> cluster, Duration timeout,
                                           const std::optional<std::filesystem::path>& file,
                                           const std::optional<std::filesystem::path>& keys_file,
                                           const std::optional<std::filesystem::path>& trust_file,
                                           std::optional<Duration> attempt_timeout, bool balance,
                                           std::optional<Duration> watch_failover) {
  client::Options options;
  if (file) {
    const auto configuration = value_or_raise(config::read_configuration(*file));
    options = value_or_raise(membership::client_options(configuration));
  }
  // The caller has read the same file, which may have got other nodes since.
  if (endpoints.size() != options.endpoints.size()) options.order.clear();
  options.endpoints = std::move(endpoints);
  if (cluster) options.cluster = ClusterId(*cluster);
  options.deadline = timeout;
  options.outstanding_max = kOutstandingMax;
  if (attempt_timeout) options.attempt_timeout = *attempt_timeout;
  options.balance = balance;
  if (watch_failover) options.watch_failover = *watch_failover;
  std::optional<ledger::ClusterKeys> keys;
  if (keys_file) keys = value_or_raise(client::read_keys(*keys_file));
  return std::make_shared<ClientBinding>(std::move(options), std::move(keys),
                                         trust_file.value_or(""));
}

py::typing::Dict<py::str, int> counters_of(ClientBinding& self) {
  const client::Counters& counted = self.client().counters();
  py::dict all;
  all["packets_sent"] = counted.packets_sent.load();
  all["requests_sent"] = counted.requests_sent.load();
  all["retries"] = counted.retries.load();
  all["sessions_opened"] = counted.sessions_opened.load();
  all["malformed_replies"] = counted.malformed_replies.load();
  all["moves"] = counted.moves.load();
  return all;
}

// The text of the keys and the newest signed checkpoint; empty where there are none yet.
std::pair<py::str, py::str> trust_of(ClientBinding& self) {
  const client::Trust trust = self.verifier().trust();
  return {py::str(trust.keys ? ledger::to_text(*trust.keys) : ""), text_for_people(trust.note)};
}

void member_keys(ClientBinding& self, const Call& call) {
  client::fetch_keys(self.client(), call, [done = call.done](const auto& keys) {
    if (!keys) return done(client::Outcome::of(keys.error()));
    done(client::Outcome{.value = SharedBytes(ledger::to_text(*keys))});
  });
}

// With `fresh`, from the node that client::find_chain_source chooses.
void chain_page(ClientBinding& self, const Call& call, Height first, bool fresh) {
  const auto ask = [&client = self.client(), first,
                    done = call.done](const Result<client::ChainSource>& source) {
    if (!source) return done(ChainPage{source.error()});
    client.chain(first, source->call,
                 [done](Result<wire::ChainReply> page) { done(ChainPage{std::move(page)}); });
  };
  fresh ? client::find_chain_source(self.client(), call, ask)
        : ask(client::ChainSource{{call.deadline, call.endpoint}});
}

void admin(ClientBinding& self, const Call& call, std::string_view action, Value argument) {
  self.client().admin(action, argument, call, call.done);
}

// An exception in an exit hook of Python leaves the exit code as it is. This changes the code after
// the interpreter has finished, so that files are flushed and destructors run as usual.
void fail_at_exit() {
  const auto fail = [] {
    std::ignore = std::fflush(nullptr);
    std::_Exit(EXIT_FAILURE);
  };
  if (Py_AtExit(fail) != 0) throw std::runtime_error("cannot set the exit code: too many hooks");
}

}  // namespace

void define_client(py::module_& module) {
  py::native_enum<kv::Consistency>(module, "ReadMode", "enum.IntEnum", "How fresh a read must be.")
      .value("linearizable", kv::Consistency::linearizable)
      .value("local", kv::Consistency::local)
      .value("ledger", kv::Consistency::ledger)
      .finalize();

  module.def("fail_at_exit", &fail_at_exit, "Makes the process exit with the code 1.");
  define_completions(module);
  define_transactions(module);

  ClientClass client(module, "Client", "The client of the C++ library.");
  define_history(module, client);
  define_coordination(module, client);
  define_keys(module, client);
  define_call(client, "member_keys", member_keys);
  define_call(client, "chain", chain_page, "first", "fresh");
  define_call(client, "admin", admin, "action", "argument");
  client
      .def(py::init(&make_client), py::kw_only(), py::arg("endpoints"), py::arg("cluster"),
           py::arg("timeout"), py::arg("file") = py::none(), py::arg("keys") = py::none(),
           py::arg("trust_file") = py::none(), py::arg("attempt_timeout") = py::none(),
           py::arg("balance") = false, py::arg("watch_failover") = py::none())
      .def("trust", &trust_of)
      .def("evidence", [](ClientBinding& self) { return self.verifier().evidence(); })
      .def("counters", &counters_of)
      .def("check", &ClientBinding::check_usable, "A number of this process. Raises ClosedError.")
      .def("close", &ClientBinding::close, "Ends calls under way; idempotent.")
      .def("begin_close", &ClientBinding::begin_close, py::arg("abandon_session") = false,
           "What close() does, but for its wait. Abandoning the session ends that wait too.")
      .def_property_readonly("closed", &ClientBinding::is_closed);
}

}  // namespace paxledger::bindings

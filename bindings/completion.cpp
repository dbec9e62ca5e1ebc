#include "completion.hpp"

#include <pybind11/stl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "errors.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Clock = std::chrono::steady_clock;

constexpr double kDayS = 86400;
// Every call ends by its deadline; this is far beyond it.
constexpr Clock::time_point kNever = Clock::time_point::max();

py::bytes bytes_of(const SharedBytes& bytes) {
  return {bytes.view().data(), bytes.size()};
}

int code_of(ErrorCode code) {
  return static_cast<int>(code);
}

PythonOutcome make_outcome(const client::Outcome& outcome, py::object value) {
  return PythonOutcome(py::make_tuple(
      code_of(outcome.code), std::move(value), outcome.revision.value(), outcome.height.value(),
      text_for_people(outcome.message), outcome.leader.value(), outcome.outcome_unknown,
      py::make_tuple(outcome.created.value(), outcome.version, outcome.count,
                     outcome.lease.value())));
}

py::tuple item_of(const kv::ScanItem& item) {
  return py::make_tuple(bytes_of(item.key), bytes_of(item.value), item.revision.value(),
                        item.created.value(), item.version, item.lease.value());
}

py::list list_of(const std::vector<SharedBytes>& items) {
  py::list list(items.size());
  for (std::size_t at = 0; at < items.size(); ++at) list[at] = bytes_of(items[at]);
  return list;
}

PythonOutcome convert(Revision revision) {
  return PythonOutcome(py::int_(revision.value()));
}

PythonOutcome convert(const client::Outcome& outcome) {
  return make_outcome(outcome, bytes_of(outcome.value));
}

PythonOutcome convert(const Error& error) {
  return make_outcome({.code = error.code, .message = error.message}, py::none());
}

PythonOutcome convert(const client::Scanned& scan) {
  return make_outcome({.revision = scan.revision, .height = scan.height}, py::cast(scan.pages));
}

PythonOutcome convert(const ChainPage& chain) {
  if (!chain.page) return convert(chain.page.error());
  const auto& [id, first, head, blocks, outcomes] = *chain.page;
  return make_outcome({.revision = Revision(first.value()), .height = head, .message = chain.doubt},
                      py::make_tuple(list_of(blocks), outcomes ? list_of(*outcomes) : py::list()));
}

PythonOutcome convert(const client::Entries& entries) {
  py::list items;
  for (const auto& item : entries.items)
    items.append(item ? py::object(item_of(*item)) : py::none());
  return make_outcome({.revision = entries.revision, .height = entries.height}, items);
}

PythonOutcome convert(const HistoryPage& page) {
  if (!page.reply) return convert(page.reply.error());
  const wire::HistoryReply& reply = *page.reply;
  py::list changes;
  for (const kv::PastChange& change : reply.page.changes) {
    changes.append(py::make_tuple(
        bytes_of(change.key), change.value ? py::object(bytes_of(*change.value)) : py::none(),
        change.revision.value(), change.time.microseconds(), text_for_people(change.user),
        change.created.value(), change.version, change.height.value(), change.lease.value(),
        change.expired));
  }
  py::object next = py::none();
  if (const auto& place = reply.page.next)
    next = py::make_tuple(place->revision.value(), py::bytes(place->key), page.tie);
  return make_outcome({.height = reply.height}, py::make_tuple(changes, next));
}

PythonOutcome convert(const kv::LeasePage& page) {
  py::list leases;
  for (const kv::LeaseInfo& lease : page.leases) {
    py::list keys;
    for (const std::string& key : lease.keys) keys.append(py::bytes(key));
    leases.append(py::make_tuple(lease.id.value(), lease.ttl_ms, lease.left_ms,
                                 text_for_people(lease.owner), lease.key_count, keys));
  }
  return make_outcome({.lease = page.next}, leases);
}

template <class Value>
PythonOutcome convert(const Result<Value>& result) {
  return result ? convert(*result) : convert(result.error());
}

using PythonPage = py::typing::List<py::typing::Tuple<py::bytes, py::bytes, int, int, int, int>>;

std::optional<PythonPage> next_page(client::Spool& pages) {
  if (!pages.is_ready()) throw py::value_error("the next page is still on its way");
  if (pages.empty()) return std::nullopt;
  const client::Page page = value_or_raise(pages.pop());
  PythonPage items(py::list(page.items.size()));
  for (std::size_t at = 0; at < page.items.size(); ++at) items[at] = item_of(page.items[at]);
  return items;
}

}  // namespace

PythonOutcome to_python(const Completion& completion) {
  return std::visit([](const auto& each) { return convert(each); }, completion);
}

Operation::~Operation() {
  if (is_forked()) (void)changed_.release();
}

void Operation::check_process() const {
  enter();
  if (!is_forked()) return;
  raise_named("ForkedError",
              "this call was made before the fork, and can be waited for in the parent only");
}

void Operation::complete(Completion completion) {
  // Under the lock to the end: a waiter may destroy the operation as soon as it is released.
  const std::lock_guard lock(mutex_);
  completion_ = std::move(completion);
  if (changed_) changed_->notify_all();
}

bool Operation::done() const {
  check_process();
  const std::lock_guard lock(mutex_);
  return completion_.has_value();
}

bool Operation::wait(std::chrono::steady_clock::time_point until) {
  check_process();
  {
    const std::lock_guard lock(mutex_);
    if (completion_) return true;
    if (!changed_) changed_ = std::make_unique<std::condition_variable>();
  }
  return wait_for(mutex_, *changed_, until, [this] { return completion_.has_value(); });
}

PythonOutcome Operation::outcome() const {
  if (!done()) throw py::value_error("the operation is still under way");
  return to_python(*completion_);  // written once, so it may be read without the lock
}

CompletionQueue::CompletionQueue() : descriptor_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (descriptor_ < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
}

CompletionQueue::~CompletionQueue() {
  close(descriptor_);
}

void CompletionQueue::push(std::uint64_t token, Completion completion) {
  const std::lock_guard lock(mutex_);
  completed_.emplace_back(token, std::move(completion));
  // Only the first of a run wakes the loop. The counter of an eventfd cannot overflow by ones.
  if (completed_.size() == 1) (void)eventfd_write(descriptor_, 1);
}

CompletionQueue::Drained CompletionQueue::drain() {
  enter();
  if (generation_ != fork_generation) {
    raise_named("ForkedError", "this queue belongs to the process that made it, not to its fork");
  }
  std::deque<std::pair<std::uint64_t, Completion>> taken;
  {
    // With the GIL, for the I/O thread holds the lock but for a moment.
    const std::lock_guard lock(mutex_);
    taken.swap(completed_);
    eventfd_t ignored = 0;
    (void)eventfd_read(descriptor_, &ignored);  // empty already: EAGAIN
  }
  Drained all(py::list(taken.size()));
  for (std::size_t at = 0; at < taken.size(); ++at) {
    all[at] = py::make_tuple(taken[at].first, to_python(taken[at].second));
  }
  return all;
}

Duration duration_of(double seconds, const char* what) {
  if (!(seconds >= 0) || seconds > kDayS) {
    throw py::value_error(std::string(what) + " must be 0 to 86400 seconds, not " +
                          std::to_string(seconds));
  }
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

void define_completions(py::module_& module) {
  py::class_<Operation, std::shared_ptr<Operation>>(module, "Operation",
                                                    "A call under way, to be waited for.")
      .def("done", &Operation::done, "Whether the call has ended.")
      .def(
          "wait",
          [](Operation& self, std::optional<double> seconds) {
            return self.wait(seconds ? Clock::now() + duration_of(*seconds, "timeout") : kNever);
          },
          py::arg("seconds") = py::none(), "Waits; returns whether the call has ended.")
      .def(
          "result",
          [](Operation& self) {
            (void)self.wait(kNever);
            return self.outcome();
          },
          "Waits, and returns what the call came to.")
      .def("outcome", &Operation::outcome, "What the call came to. ValueError before its end.");

  py::class_<CompletionQueue, std::shared_ptr<CompletionQueue>>(module, "CompletionQueue",
                                                                "Ends of calls, for an event loop.")
      .def(py::init<>())
      .def("fileno", &CompletionQueue::fileno, "Readable when drain() would return something.")
      .def("drain", &CompletionQueue::drain, "All (token, outcome) that have come in.");

  py::class_<client::Spool, std::shared_ptr<client::Spool>>(module, "Spool", "The pages of a scan.")
      .def("is_ready", &client::Spool::is_ready, py::arg("until_finished"),
           "Whether pop() may be called; or whether all pages have arrived.")
      .def("pop", &next_page,
           "[(key, value, revision, created, version, lease)]; None after the last page.");
}

}  // namespace paxledger::bindings

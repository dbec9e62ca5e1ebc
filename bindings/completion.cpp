#include "completion.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "calls.hpp"
#include "errors.hpp"
#include "waiting.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Clock = std::chrono::steady_clock;

PythonOutcome make_outcome(const client::Outcome& outcome, const py::object& value,
                           bool is_written = false) {
  return py::make_tuple(static_cast<int>(outcome.code), value, outcome.revision, outcome.height,
                        text_for_people(outcome.message), outcome.leader, outcome.outcome_unknown,
                        outcome.created, outcome.version, outcome.count, outcome.lease,
                        static_cast<int>(outcome.reason), is_written);
}

py::object item_of(const kv::ScanItem& item) {
  return py::make_tuple(item.key, item.value, item.revision, item.created, item.version,
                        item.lease);
}

PythonOutcome convert(Revision revision) {
  return py::cast(revision);
}

PythonOutcome convert(const client::Outcome& outcome) {
  return make_outcome(outcome, py::cast(outcome.value));
}

PythonOutcome convert(const Error& error) {
  return convert(client::Outcome::of(error));
}

PythonOutcome convert(const client::ReceiptOutcome& write) {
  if (write.receipt) return convert(write.put);
  client::Outcome failure = client::Outcome::of(write.receipt.error());
  failure.revision = write.put.revision;
  return make_outcome(failure, py::none(), true);
}

PythonOutcome convert(const client::Scanned& scan) {
  return make_outcome({.revision = scan.revision, .height = scan.height},
                      py::cast(Handle<client::Spool>(scan.pages)));
}

PythonOutcome convert(const ChainPage& chain) {
  if (!chain.page) return convert(chain.page.error());
  const auto& [id, first, head, blocks, outcomes] = *chain.page;
  return make_outcome(
      {}, py::make_tuple(head, blocks, first, outcomes.value_or(std::vector<SharedBytes>())));
}

PythonOutcome convert(const client::Entries& entries) {
  py::list items;
  for (const auto& item : entries.items)
    items.append(item ? item_of(*item) : py::object(py::none()));
  return make_outcome({.revision = entries.revision, .height = entries.height}, items);
}

py::tuple change_of(const kv::PastChange& change) {
  return py::make_tuple(change.key, change.value, change.revision, change.time.microseconds(),
                        text_for_people(change.user), change.created, change.version, change.height,
                        change.lease, change.expired);
}

PythonOutcome convert(const client::History::Page& page) {
  py::list changes;
  for (const kv::PastChange& change : page) changes.append(change_of(change));
  return make_outcome({}, changes);
}

PythonOutcome convert(const client::Diff::Page& page) {
  return make_outcome({}, rows_of(page));
}

PythonOutcome convert(const client::VerifiedDiff& verified) {
  return make_outcome({}, py::make_tuple(rows_of(verified.answer.rows), verified.dissent));
}

PythonOutcome convert(const std::shared_ptr<const client::Undo>& undo) {
  return make_outcome({}, py::cast(PlannedUndo{undo}));
}

PythonOutcome convert(const kv::LeasePage& page) {
  py::list leases;
  for (const kv::LeaseInfo& lease : page.leases) {
    py::list keys;
    for (const std::string& key : lease.keys) keys.append(py::bytes(key));
    leases.append(py::make_tuple(lease.id, lease.ttl_ms, lease.left_ms,
                                 text_for_people(lease.owner), lease.key_count, keys));
  }
  return make_outcome({}, leases);
}

PythonOutcome convert(const kv::TopicPage& page) {
  py::list topics;
  for (const auto& [name, messages, delayed, retention, its_groups, bytes, lost] : page.topics) {
    py::list groups;
    for (const kv::GroupStatus& each : its_groups) {
      groups.append(py::make_tuple(py::bytes(each.name), each.backlog, each.waiting(), each.held,
                                   each.delayed, each.dead, client::oldest_age_of(each),
                                   each.is_blocked));
    }
    topics.append(py::make_tuple(py::bytes(name), messages, delayed, retention.keep,
                                 retention.keep_for_ms, retention.until_acked, groups, bytes, lost,
                                 retention.is_default));
  }
  return make_outcome({}, topics);
}

PythonOutcome convert(const client::DelayedPage& page) {
  py::list messages;
  for (const auto& [number, due, left_ms, value] : page.messages)
    messages.append(py::make_tuple(number, due, left_ms, value));
  return make_outcome({}, py::make_tuple(messages, py::bytes(page.next)));
}

PythonOutcome convert(const client::DeadPage& page) {
  py::list messages;
  for (const auto& [number, value, attempt, error] : page.messages)
    messages.append(py::make_tuple(number, attempt, error, value));
  return make_outcome({.revision = page.next}, messages);
}

PythonOutcome convert(const std::vector<client::SubscriberStatus>& all) {
  py::list subscribers;
  for (const client::SubscriberStatus& each : all) {
    subscribers.append(py::make_tuple(
        py::bytes(each.topic), py::bytes(each.name), each.place, each.lag, each.is_lag_exact,
        each.age_s, text_for_people(each.holder), each.waiting, to_string(each.pruning)));
  }
  return make_outcome({}, subscribers);
}

template <class Value>
PythonOutcome convert(const Result<Value>& result) {
  return result ? convert(*result) : convert(result.error());
}

using PythonPage = py::typing::List<py::typing::Tuple<py::bytes, py::bytes, int, int, int, int>>;

std::optional<PythonPage> next_page(const Handle<client::Spool>& handle) {
  client::Spool& pages = *handle;
  if (!pages.is_ready()) throw py::value_error("the next page is still on its way");
  if (pages.empty()) return std::nullopt;
  const client::Page page = value_or_raise(pages.pop());
  PythonPage items(py::list(page.items.size()));
  for (std::size_t at = 0; at < page.items.size(); ++at) items[at] = item_of(page.items[at]);
  return items;
}

}  // namespace

void refuse_in_fork() {
  raise_named("ForkedError", "this belongs to the process before the fork");
}

py::tuple fields_of(const kv::Entry& entry) {
  return py::make_tuple(py::bytes(entry.key), py::bytes(entry.value), entry.revision, entry.created,
                        entry.version, entry.lease);
}

PythonRows rows_of(const client::Diff::Page& page) {
  PythonRows rows;
  for (const auto& [before, last] : page) {
    rows.append(py::make_tuple(before ? py::cast(before->value) : py::none(), change_of(last)));
  }
  return rows;
}

PythonOutcome to_python(const Completion& completion) {
  return std::visit([](const auto& each) { return convert(each); }, completion);
}

Operation::~Operation() {
  if (is_forked()) (void)changed_.release();
}

void Operation::complete(Completion completion) {
  // Under the lock to the end: a waiter may destroy the operation as soon as it is released.
  const std::lock_guard lock(mutex_);
  completion_ = std::move(completion);
  changed_->notify_all();
}

bool Operation::has_ended() const {
  const std::lock_guard lock(mutex_);
  return completion_.has_value();
}

void Operation::serve(client::BlockingCall& call) const {
  if (!call.has_borrowed()) return;
  const Waiter counted;
  const py::gil_scoped_release released;
  call.serve_until([this] { return has_ended(); });
}

PythonOutcome Operation::result(std::optional<Duration> timeout) {
  enter();
  if (is_forked()) refuse_in_fork();
  if (has_ended()) return to_python(*completion_);
  const auto until = timeout ? Clock::now() + *timeout : Clock::time_point::max();
  if (!wait_for(mutex_, *changed_, until, [this] { return completion_.has_value(); }))
    return py::none();
  return to_python(*completion_);  // written once, so it may be read without the lock
}

CompletionQueue::CompletionQueue() : descriptor_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (!descriptor_.is_open()) throw std::system_error(errno, std::generic_category(), "eventfd");
}

void CompletionQueue::push(std::uint64_t token, Completion completion) {
  const std::lock_guard lock(mutex_);
  completed_.emplace_back(token, std::move(completion));
  // Only the first of a run wakes the loop. The counter of an eventfd cannot overflow by ones.
  if (completed_.size() == 1) (void)eventfd_write(descriptor_.get(), 1);
}

CompletionQueue::Drained CompletionQueue::drain() {
  enter();
  if (generation_ != client::fork_generation()) refuse_in_fork();
  std::deque<std::pair<std::uint64_t, Completion>> taken;
  {
    // With the GIL, for the I/O thread holds the lock but for a moment.
    const std::lock_guard lock(mutex_);
    taken.swap(completed_);
    eventfd_t ignored = 0;
    (void)eventfd_read(descriptor_.get(), &ignored);  // empty already: EAGAIN
  }
  Drained all(py::list(taken.size()));
  for (std::size_t at = 0; at < taken.size(); ++at) {
    all[at] = py::make_tuple(taken[at].first, to_python(taken[at].second));
  }
  return all;
}

void define_completions(py::module_& module) {
  py::class_<Operation, std::shared_ptr<Operation>>(module, "Operation",
                                                    "A call under way, to be waited for.")
      .def("result", &Operation::result, py::arg("seconds") = py::none());

  py::class_<CompletionQueue, std::shared_ptr<CompletionQueue>>(module, "CompletionQueue",
                                                                "Ends of calls, for an event loop.")
      .def(py::init<>())
      .def("fileno", &CompletionQueue::fileno, "Readable when drain() would return something.")
      .def("drain", &CompletionQueue::drain, "All (token, outcome) that have come in.");

  using Spool = Handle<client::Spool>;
  py::class_<Spool> spool(module, "Spool", "The pages of a scan.");
  spool.def("pop", &next_page, "None after the last page.")
      .def("is_ready", [](const Spool& self) { return self->is_ready(); })
      .def_property_readonly("forked", &Spool::is_forked);
  const auto when_ready = [](Spool& self, const Call& call, bool until_finished) {
    self->when_ready(until_finished, call.done);
  };
  define_call(spool, "when_ready", +when_ready, "until_finished");
}

}  // namespace paxledger::bindings

// A backup blocks on files and on nodes, so it runs on a thread of its own, which never touches
// Python. It also has a client of its own. Closing that one ends the backup's requests at once,
// and leaves the other calls of the user's client alone.
#include "backup_binding.hpp"

#include <algorithm>
#include <exception>
#include <functional>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "client_binding.hpp"
#include "errors.hpp"
#include "operations/backup/save/save_backup.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

std::unique_ptr<client::Client> connect_for_backup(ClientBinding& owner,
                                                   std::optional<Duration> timeout) {
  client::Options options = owner.client().options();
  if (timeout) options.deadline = *timeout;
  return value_or_raise(client::Client::connect(std::move(options)));
}

// One run of a backup. Its public methods need the GIL.
class BackupJob : public std::enable_shared_from_this<BackupJob> {
 public:
  BackupJob(ClientBinding& owner, backup::BackupRequest request, std::optional<Duration> timeout)
      : request_(std::move(request)),
        client_(connect_for_backup(owner, timeout)),
        verifier_(owner.verifier().successor(*client_)),
        nodes_{*client_, client_->options().endpoints},
        on_owner_closed_(owner.close_token(), [this] { request_stop(); }) {
    nodes_.status_timeout =
        timeout.value_or(std::min(nodes_.status_timeout, client_->options().deadline));
    verifier_->tolerate_unwritable_file([this](const Error& error) {
      add_note("this checkpoint is not remembered: " + error.message);
    });
  }

  // Call it once.
  void start(const Done& done) {
    // The end of the interpreter waits for the thread, which then removes its partial file.
    auto counted = std::make_unique<Waiter>();
    const std::lock_guard lock(mutex_);
    std::thread([self = shared_from_this(), counted = std::move(counted)] {
      self->run();
    }).detach();
    waiting_.push_back(done);
  }

  // Calls `done` once the backup no longer touches its files.
  void cancel(const Done& done) {
    request_stop();
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) {
      done();
    } else {
      waiting_.push_back(done);
    }
  }

  // Precondition of these three: the run has ended.
  [[nodiscard]] const Result<backup::SavedBackup>& saved() const { return saved_; }
  [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }
  [[nodiscard]] std::vector<std::string> evidence() const { return verifier_->evidence(); }

 private:
  // In this order, the backup knows why its requests fail.
  void request_stop() {
    stop_.request_stop();
    client_->begin_close(/*abandon_session=*/true);
  }

  void add_note(const std::string& line) {
    const std::lock_guard lock(mutex_);
    notes_.push_back(line);
  }

  Result<backup::SavedBackup> save() {
    const backup::Observer observer{.note = [this](const std::string& line) { add_note(line); },
                                    .stop = stop_.get_token()};
    ASSIGN_OR_RETURN(destination, backup::prepare_destination(request_));
    return backup::save_backup(nodes_, verifier_, destination, observer);
  }

  void run() {
    try {
      saved_ = save();
    } catch (const std::exception& failure) {
      saved_ = Error{ErrorCode::io, failure.what()};
    }
    client_->close();
    const client::Outcome outcome =
        saved_ ? client::Outcome() : client::Outcome::of(saved_.error());
    const std::lock_guard lock(mutex_);
    for (const Done& done : waiting_) done(outcome);
    waiting_.clear();
  }

  const backup::BackupRequest request_;
  const std::unique_ptr<client::Client> client_;
  const std::shared_ptr<client::Verifier> verifier_;
  backup::Nodes nodes_;
  std::stop_source stop_;
  Result<backup::SavedBackup> saved_ = Error{ErrorCode::bad_request, "the backup has not run"};

  std::mutex mutex_;           // guards `waiting_` and `notes_`
  std::vector<Done> waiting_;  // callers of the running backup; otherwise empty
  std::vector<std::string> notes_;

  // Declared last, because the callback uses the other members.
  std::stop_callback<std::function<void()>> on_owner_closed_;
};

using BackupHandle = Handle<BackupJob>;

BackupHandle make_backup_job(ClientBinding& owner, const std::filesystem::path& path,
                             bool with_history, unsigned keep,
                             std::optional<std::int64_t> new_after_ms,
                             std::optional<Duration> timeout) {
  backup::BackupRequest request{path.string(), with_history, {.keep = keep}};
  if (new_after_ms) request.rotation.new_after = std::chrono::milliseconds(*new_after_ms);
  return BackupHandle(std::make_shared<BackupJob>(owner, std::move(request), timeout));
}

void start_backup_job(BackupHandle& self, const Call& call) {
  self->start(call.done);
}

void cancel_backup_job(BackupHandle& self, const Call& call) {
  self->cancel(call.done);
}

py::tuple tuple_of_texts(const std::vector<std::string>& texts) {
  py::tuple tuple(texts.size());
  for (std::size_t i = 0; i < texts.size(); ++i) tuple[i] = text_for_people(texts[i]);
  return tuple;
}

// Returns the fields of `Backup` in python/paxledger/client/backup.py.
py::dict backup_fields(const BackupHandle& self) {
  const backup::SavedBackup saved = value_or_raise(self->saved());
  py::dict fields;
  fields["file"] = std::filesystem::path(saved.file);
  fields["history_checked"] = saved.is_history_checked;
  fields["lacks"] = tuple_of_texts(saved.lacks);
  if (saved.state) {
    fields["revision"] = saved.state->revision.value();
    fields["height"] = saved.state->checkpoint.height.value();
    fields["keys"] = saved.state->keys;
    fields["messages"] = saved.state->messages.found;
    return fields;
  }
  fields["revision"] = saved.history->end.revision.value();
  fields["height"] = saved.history->end.checkpoint.height.value();
  fields["first_revision"] = saved.history->start_revision.value();
  fields["history_revision"] = saved.history->history_revision().value();
  fields["new_blocks"] = saved.new_blocks;
  fields["removed"] = tuple_of_texts(saved.removed);
  return fields;
}

}  // namespace

void define_backup(py::module_& module) {
  py::class_<BackupHandle> job(module, "BackupJob", "One run of a backup.");
  job.def(py::init(&make_backup_job), py::arg("client"), py::arg("path"), py::arg("history"),
          py::arg("keep"), py::arg("new_after_ms"), py::arg("timeout"));
  job.def("fields", &backup_fields);
  job.def("notes", [](const BackupHandle& self) { return tuple_of_texts(self->notes()); });
  job.def("evidence", [](const BackupHandle& self) { return tuple_of_texts(self->evidence()); });
  define_call(job, "start", start_backup_job);
  define_call(job, "cancel", cancel_backup_job);
}

}  // namespace paxledger::bindings

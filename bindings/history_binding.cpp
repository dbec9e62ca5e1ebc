// The calls of the client for the past.
#include "client/history/undo_start.hpp"
#include "client_binding.hpp"
#include "errors.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using MaybeMoment = std::optional<kv::Moment>;
using MaybeText = const std::optional<std::string>&;
using Texts = const std::vector<std::string>&;
using ProofFile = const std::optional<std::filesystem::path>&;

void history_page(ClientBinding& self, const Call& call, client::History& history) {
  history.next(self.client(), call, call.done);
}

void diff_page(ClientBinding& self, const Call& call, client::Diff& diff) {
  diff.next(self.client(), call, call.done);
}

void verify_history(ClientBinding& self, const Call& call, client::History& history,
                    ProofFile proof) {
  client::verify_diff(self.verifier_if(true), history.question(), proof, call, call.done);
}

void verify_differences(ClientBinding& self, const Call& call, client::Diff& diff,
                        ProofFile proof) {
  const auto select = [pages = diff.shared_from_this(),
                       done = call.done](Result<client::VerifiedDiff> verified) {
    if (verified) pages->select(verified->answer.rows);
    done(std::move(verified));
  };
  client::verify_diff(self.verifier_if(true), diff.question(), proof, call, select);
}

void find_revision(ClientBinding& self, const Call& call, const kv::Moment& moment) {
  client::find_revision(self.client(), moment, call, [done = call.done](Result<Revision> revision) {
    if (revision) {
      done(*revision);
    } else {
      done(client::Outcome::of(revision.error()));
    }
  });
}

void plan_undo(ClientBinding& self, const Call& call, std::optional<Revision> revision,
               MaybeText key, MaybeText prefix, MaybeMoment since, const kv::Moment& until,
               MaybeText user, Texts only, Texts exclude, bool allow_partial, bool as_plain_keys) {
  client::UndoQuery query{revision, key, prefix, since, until, user, false, only, exclude};
  query.allows_partial = allow_partial;
  query.takes_objects = as_plain_keys;
  client::plan_undo(self.client(), query, call, call.done);
}

void carry_out_undo(ClientBinding& self, const Call& call, const PlannedUndo& planned) {
  client::undo(self.client(), planned.undo, call, call.done);
}

std::shared_ptr<client::Diff> make_diff(const kv::KeyRange& range, const kv::Moment& since,
                                        const kv::Moment& until, MaybeText user,
                                        std::uint64_t limit, Texts only, Texts exclude) {
  return std::make_shared<client::Diff>(kv::DiffQuery{range, since, until, user, false, limit},
                                        value_or_raise(client::DiffFilter::parse(only, exclude)));
}

void define_plan(py::module_& module) {
  py::class_<PlannedUndo>(module, "Undo", "cpp/client/history/undo.hpp.")
      .def("steps", [](const PlannedUndo& self) { return self.undo->plan.steps.size(); })
      .def("warnings", [](const PlannedUndo& self) { return client::warnings_of(*self.undo); })
      .def("refusal",
           [](const PlannedUndo& self) {
             const std::optional<Error>& refusal = self.undo->refusal;
             return refusal ? std::optional(refusal->message) : std::nullopt;
           })
      .def("changes", [](const PlannedUndo& self) { return rows_of(self.undo->plan.changes); })
      .def("left_alone", [](const PlannedUndo& self) {
        std::vector<std::pair<py::bytes, std::string_view>> keys;
        for (const auto& [difference, why] : self.undo->plan.left_alone)
          keys.emplace_back(py::bytes(difference.last.key.view()), to_string(why));
        return keys;
      });
}

}  // namespace

void define_history(py::module_& module, ClientClass& client) {
  define_plan(module);
  module.def("describe_future", &client::describe_future, py::arg("name"), py::arg("moment"));
  py::class_<client::History, std::shared_ptr<client::History>>(module, "History")
      .def(py::init<kv::KeyRange, std::optional<Revision>, Revision, std::size_t>())
      .def("has_more", &client::History::has_more);
  py::class_<client::Diff, std::shared_ptr<client::Diff>>(module, "Diff")
      .def(py::init(&make_diff))
      .def("has_more", &client::Diff::has_more);
  define_call(client, "history", history_page, "history");
  define_call(client, "diff", diff_page, "diff");
  define_call(client, "verify_history", verify_history, "history", "proof");
  define_call(client, "verify_diff", verify_differences, "diff", "proof");
  define_call(client, "find_revision", find_revision, "moment");
  define_call(client, "plan_undo", plan_undo, "revision", "key", "prefix", "since", "until", "user",
              "only", "exclude", "allow_partial", "as_plain_keys");
  define_call(client, "undo", carry_out_undo, "plan");
}

}  // namespace paxledger::bindings

#include "transaction_binding.hpp"

#include <pybind11/stl.h>
#include <pybind11/typing.h>

#include <string_view>
#include <tuple>
#include <utility>

#include "completion.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "errors.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

// Returns the content of bytes, or of a str that is valid UTF-8, without copying it.
std::optional<std::string_view> raw_bytes(const py::handle& object) {
  if (PyBytes_CheckExact(object.ptr())) return py::reinterpret_borrow<py::bytes>(object);
  if (!PyUnicode_CheckExact(object.ptr())) return std::nullopt;
  // Encoding would copy a text that the slow way refuses first.
  if (std::cmp_greater(PyUnicode_GET_LENGTH(object.ptr()), kv::kValueBytesMax)) return std::nullopt;
  Py_ssize_t size = 0;
  const char* const data = PyUnicode_AsUTF8AndSize(object.ptr(), &size);
  if (data != nullptr) return std::string_view(data, static_cast<std::size_t>(size));
  PyErr_Clear();
  return std::nullopt;
}

using Bytes = std::string_view;
// target, relation, key, end of the range, number, value
using PythonCondition =
    std::tuple<std::uint8_t, std::uint8_t, Bytes, std::optional<Bytes>, std::uint64_t, Bytes>;
// kind, key, end of the range, value, previous, reverse, keys only, count, limit, lease,
// time to live, numbered, increments
using PythonStep = std::tuple<std::uint8_t, Bytes, std::optional<Bytes>, Bytes, bool, bool, bool,
                              bool, std::uint32_t, std::uint64_t, std::uint64_t, bool, bool>;

py::bytes encode_transaction(const std::vector<PythonCondition>& when,
                             const std::vector<PythonStep>& then,
                             const std::vector<PythonStep>& otherwise) {
  kv::TransactionWriter writer;
  for (const auto& [target, relation, key, to, number, value] : when) {
    writer.when({kv::Condition::Target{target},
                 kv::Condition::Relation{relation},
                 {key, to},
                 number,
                 value});
  }
  for (const auto* const steps : {&then, &otherwise}) {
    for (const auto& [kind, key, to, value, previous, reverse, keys_only, count, limit, lease,
                      ttl_ms, numbered, increments] : *steps) {
      const kv::Step step{
          kv::Step::Kind{kind}, {key, to}, value,    previous,  reverse, keys_only, count, limit,
          LeaseId(lease),       ttl_ms,    numbered, increments};
      if (steps == &then) {
        writer.then(step);
      } else {
        writer.otherwise(step);
      }
    }
  }
  return writer.encode();
}

// Returns (succeeded, [results]) for a transaction, and (count, more, [entries]) for other steps.
py::tuple result_of(const kv::StepResult& result) {
  py::list parts;
  if (result.step.kind == kv::Step::Kind::transaction) {
    for (const kv::StepResult& each : result.results) parts.append(result_of(each));
    return py::make_tuple(result.succeeded, parts);
  }
  for (const kv::Entry& entry : result.decode_entries()) parts.append(fields_of(entry));
  return py::make_tuple(result.count, result.more, parts);
}

py::tuple decode_results(const py::bytes& transaction, const py::bytes& results) {
  value_or_raise(kv::check_transaction(transaction));
  return result_of(value_or_raise(kv::decode_results(transaction, results)));
}

using PythonOutcomes =
    py::typing::List<py::typing::Tuple<py::str, int, int, bool, py::str, bool, py::str>>;

PythonOutcomes decode_outcomes(const py::bytes& bytes) {
  PythonOutcomes list;
  for (const kv::Outcome& outcome : value_or_raise(kv::decode_outcomes(bytes))) {
    list.append(py::make_tuple(to_string(outcome.code), outcome.revision.value(), outcome.changes,
                               outcome.repeated, text_for_people(outcome.user), outcome.succeeded(),
                               outcome.text()));
  }
  return list;
}

py::str transaction_text(const py::bytes& transaction) {
  constexpr std::size_t kItemsShown = 4;
  value_or_raise(kv::check_transaction(transaction));
  return text_for_people(kv::text_of(
      {kv::Transaction{transaction}}, [](Bytes part) { return printable(part, 48); }, kItemsShown));
}

py::str command_text(const py::bytes& command) {
  constexpr std::size_t kItemsShown = 4;
  return text_for_people(kv::text_of(
      value_or_raise(kv::parse_command(command)), [](Bytes part) { return printable(part, 48); },
      kItemsShown));
}

}  // namespace

bool PutSource::add(const py::handle& item) {
  const bool is_pair = PyTuple_CheckExact(item.ptr()) && PyTuple_GET_SIZE(item.ptr()) == 2;
  auto key = is_pair && is_raw_ ? raw_bytes(PyTuple_GET_ITEM(item.ptr(), 0)) : std::nullopt;
  auto value = key ? raw_bytes(PyTuple_GET_ITEM(item.ptr(), 1)) : std::nullopt;
  py::object converted;
  if (!value) {
    converted = convert_(item);
    std::tie(key, value) = converted.cast<std::pair<Bytes, Bytes>>();
  }
  const auto added = batch_.add(*key, *value);
  if (!added)
    raise_error({added.error().code, "put '" + printable(*key) + "': " + added.error().message});
  if (!*added) waiting_.emplace(*key, *value);
  return *added;
}

std::size_t PutSource::fill() {
  if (const auto first = std::exchange(waiting_, std::nullopt)) {
    (void)batch_.add(first->first, first->second);  // it was checked, and the batch is empty
  }
  while (const auto item = py::reinterpret_steal<py::object>(PyIter_Next(items_.ptr()))) {
    if (!add(item)) break;
  }
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
  return batch_.size();
}

void define_transactions(py::module_& module) {
  module.def("encode_transaction", &encode_transaction, py::arg("when"), py::arg("then"),
             py::arg("otherwise"));
  module.def("decode_results", &decode_results, py::arg("transaction"), py::arg("results"),
             "(succeeded, [results]); the result of another step is (count, more, [entries]).");
  module.def("transaction_text", &transaction_text, py::arg("transaction"));
  module.def("command_text", &command_text, py::arg("command"));
  module.def("decode_outcomes", &decode_outcomes, py::arg("outcomes"),
             "[(result, revision, changes, repeated, user, succeeded, text)].");
  py::class_<PutSource>(module, "PutSource", "Batches of puts from an iterator.")
      .def(py::init<py::typing::Iterator<py::object>, py::typing::Callable<py::object(py::object)>,
                    bool>(),
           py::arg("items"), py::arg("convert"), py::arg("is_raw"))
      .def("fill", &PutSource::fill, "The size of the next batch; 0 at the end.");
}

}  // namespace paxledger::bindings

// Lets the simulator's checker judge what the clients of a live cluster saw of one key.
//
// The checker wants a chain from its first block, and a live one may be pruned or shared. So it
// gets a chain of that key alone, in which version n has revision and sequence number n.
#include "lab_binding.hpp"

#include <pybind11/stl.h>
#include <pybind11/stl/filesystem.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"
#include "errors.hpp"
#include "network/config/configuration.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "sim/checks/linearizability.hpp"

namespace paxledger::bindings {
namespace py = pybind11;
namespace {

using Value = std::optional<std::string>;  // nothing: the key is absent
// Whether it wrote; the version that it made or found, 0 before the first; its value; and the
// nanoseconds at which it began and was answered.
using Seen = std::tuple<bool, std::size_t, Value, std::int64_t, std::optional<std::int64_t>>;

constexpr SessionId kSession{1};  // the first that is opened
constexpr std::string_view kKey = "k";

void append(sim::AgreedHistory& chain, const kv::Command& command) {
  const std::vector<SharedBytes> encoded{SharedBytes(kv::encode_command(command))};
  const auto batch = engine::decode_batch(engine::encode_batch({Timestamp(1)}, 0, encoded));
  ledger::Block block;
  block.header.height = chain.height().next();
  block.header.op_count = 1;
  block.header.proposal = batch->proposal;
  block.ops = batch->ops;
  chain.append(block);
}

sim::AgreedHistory chain_of(const std::vector<Value>& versions) {
  sim::AgreedHistory chain(paxos::Membership(std::vector{NodeId(1)}));
  append(chain, {kv::OpenSession{kv::kSessionMillisecondsMax}, kSession});
  std::uint64_t made = 0;
  for (const Value& value : versions) {
    kv::Command command{kv::Remove{kKey}, kSession, Sequence(made + 1), Sequence(made)};
    if (value) command.operation = kv::Put{kKey, *value};
    append(chain, command);
    ++made;
  }
  return chain;
}

sim::Operation operation_of(const Seen& seen) {
  using Kind = sim::Operation::Kind;
  const auto& [wrote, version, value, begun, answered] = seen;
  sim::Operation op;
  op.key = kKey;
  op.begun = Instant(Duration(begun));
  if (answered) op.answered = Instant(Duration(*answered));
  op.code = wrote || value ? ErrorCode::ok : ErrorCode::not_found;
  op.revision = Revision(value ? version : 0);
  op.height = Height(version + 1);
  if (wrote) {
    op.kind = value ? Kind::put : Kind::remove;
    op.value = value.value_or("");
    op.session = kSession;
    op.sequence = Sequence(version);
  } else {
    op.kind = Kind::get;
    op.found = value;
  }
  return op;
}

// The positions of one or two operations that the versions cannot explain; none if all is well.
std::vector<std::size_t> find_violation(const std::vector<Value>& versions,
                                        const std::vector<Seen>& seen) {
  const py::gil_scoped_release released;
  const sim::AgreedHistory chain = chain_of(versions);
  // Checks the first `count` operations and those `found`. The other versions may be of any time.
  std::vector<std::size_t> found;
  const auto passes = [&](std::size_t count) {
    std::vector<sim::Operation> operations;
    std::vector<bool> is_made(versions.size() + 1);
    const auto add = [&](std::size_t position) {
      operations.push_back(operation_of(seen[position]));
      if (std::get<0>(seen[position])) is_made.at(std::get<1>(seen[position])) = true;
    };
    for (std::size_t position = 0; position < count; ++position) add(position);
    std::ranges::for_each(found, add);
    for (std::size_t version = 1; version <= versions.size(); ++version) {
      if (!is_made[version])
        operations.push_back(operation_of({true, version, versions[version - 1], 0, std::nullopt}));
    }
    return sim::check_linearizable(operations, chain).empty();
  };
  // The checker answers with a sentence, so the operations are found by bisection.
  for (std::size_t failing = seen.size(); failing > 0 && !passes(failing) && passes(0);) {
    std::size_t passing = 0;
    while (failing - passing > 1) {
      const std::size_t middle = passing + (failing - passing) / 2;
      (passes(middle) ? passing : failing) = middle;
    }
    found.insert(found.begin(), --failing);
  }
  return found;
}

bool has_keys(const std::filesystem::path& file) {
  return value_or_raise(config::read_configuration(file)).has_keys();
}

}  // namespace

void define_lab(py::module_& module) {
  module.def("find_violation", &find_violation, py::arg("versions"), py::arg("seen"),
             "The positions of operations on one key that are not linearizable.");
  module.def("has_keys", &has_keys, py::arg("file"), "Whether a cluster serves known users only.");
  py::class_<net::LocalGuard, std::shared_ptr<net::LocalGuard>>(
      module, "LocalGuard", py::module_local(),
      "Admits only this process's user, root and `users`.")
      .def(py::init([](const std::vector<std::string>& users) {
             return value_or_raise(net::LocalGuard::open(
                 value_or_raise(net::LocalUsers::parse(users)), net::LocalGuard::Setting::file));
           }),
           py::arg("users") = std::vector<std::string>())
      .def(
          "admits",
          [](net::LocalGuard& guard, int connection) { return !guard.refusal(connection); },
          py::arg("connection"), "Whether it admits the other end of this descriptor.");
}

}  // namespace paxledger::bindings

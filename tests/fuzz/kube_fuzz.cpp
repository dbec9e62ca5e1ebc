// Any two values can be read, shown and merged as objects of Kubernetes, and any key can be named.
#include "base/invariant.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/format.hpp"
#include "fuzz/target.hpp"
#include "undo/kube/objects/manifest.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/objects/served_version.hpp"
#include "undo/kube/plans/services.hpp"
#include "unit/value_diff/stored_objects.hpp"

namespace paxledger::kube {
namespace {

constexpr std::string_view kValueSeparator = "\n--\n";

bool fuzz_objects(std::string_view input) {
  const std::size_t middle = input.find(kValueSeparator);
  if (middle == std::string_view::npos) return false;
  const std::string_view first = input.substr(0, middle);
  const std::string_view second = input.substr(middle + kValueSeparator.size());

  Kinds kinds;
  kinds.define("widgets.example.com", first);
  if (const auto name = kinds.name_of(second)) {
    invariant(kinds.key_of(name->kind.folder, name->namespace_name, name->name) == second,
              "a name leads back to its key");
  }
  if (auto document = document_of(first)) {
    convert_to_served_version(*document);
    keep_content(*document);
    const std::string text = to_yaml(*document) + to_json(*document);
    invariant(terminal::escape_message(text) == text, "a manifest is safe to print");
  }
  (void)read_encryption(first).has_key_of(read_encryption(second));
  (void)with_reservations(first, second);
  (void)has_same_content(first, second);
  const Object present(first);
  const Object old(second);
  (void)present.owners();
  if (obstacle_to_revert({}, old, present).empty()) {
    invariant(Object(present.with_content_of(old)).uid() == present.uid(), "an undo keeps the UID");
  }
  return present.is_readable();
}

fuzz::Seeds object_seeds() {
  const auto both = [](std::string first, std::string_view second) {
    return first.append(kValueSeparator).append(second);
  };
  const std::string service = *terminal::from_hex(value_diff::kServiceHex);
  const std::string widget =
      R"({"kind":"W","metadata":{"name":"a","uid":"u","generation":1,"annotations":{"a":"b\n"},)"
      R"("ownerReferences":[{"uid":"o"}]},"spec":{"names":{"kind":"W","shortNames":["w"]}}})";
  return {both(service, service), both(widget, widget), both(widget, "/registry/pods/shop/web"),
          both(R"({"kind":"R","metadata":{},"range":"10.96.0.0/16","data":"AQ=="})", service)};
}

}  // namespace
}  // namespace paxledger::kube

namespace paxledger::fuzz {

Targets kube_targets() {
  return {{"kube", kube::fuzz_objects, kube::object_seeds, 200}};
}

}  // namespace paxledger::fuzz

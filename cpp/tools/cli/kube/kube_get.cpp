// kube get: objects as they were, in a form that `kubectl apply` takes.
#include <fmt/format.h>

#include <iostream>
#include <set>

#include "core/kubernetes/object.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/kube/kube_commands.hpp"
#include "tools/cli/kube/kube_mistakes.hpp"
#include "undo/kube/objects/manifest.hpp"
#include "undo/kube/objects/served_version.hpp"

namespace paxledger::cli {
namespace {

struct KubeGetArguments {
  kube::Selection selection;
  std::optional<std::string> at;
  KubeBackupArguments backup;
  bool full = false;
  bool show_secrets = false;
};

// Prints documents of YAML, a List in JSON, or a line of JSON for each object. It writes the JSON
// itself, so that numbers keep their digits.
class ManifestPrinter {
 public:
  ManifestPrinter(const CommonOptions& options, const KubeGetArguments& arguments,
                  const kube::Selector& selector)
      : options_(options), arguments_(arguments), selector_(selector) {
    for (const std::string& key : selector.named_keys()) unseen_.insert(key);
  }

  void add(std::string_view key, std::string_view value) {
    const auto name = selector_.select(key);
    if (!name || !selector_.accepts(*name, value)) return;
    unseen_.erase(std::string(key));
    auto document = kube::document_of(value);
    if (!document || !kubernetes::Object(value).is_known()) {
      const char* why = kubernetes::is_encrypted(value)
                            ? "it is encrypted, and only kube-apiserver has the key"
                            : "its value cannot be decoded";
      say(fmt::format("cannot show {}: {}", name->text(), why));
      ++unreadable_;
      return;
    }
    kube::convert_to_served_version(*document);
    if (!arguments_.full) kube::keep_content(*document);
    if (!arguments_.show_secrets && kube::hide_secret_data(key, *document)) {
      say(fmt::format("warning: {} has hidden data; add --show-secrets before you apply it",
                      name->text()));
    }
    if (options_.output == "json") {
      std::cout << (printed_ == 0 ? R"({"apiVersion":"v1","kind":"List","items":[)" : ",")
                << kube::to_json(*document);
    } else if (options_.json()) {
      std::cout << kube::to_json(*document) << "\n";
    } else {
      std::cout << (printed_ == 0 ? "" : "---\n") << kube::to_yaml(*document);
    }
    ++printed_;
  }

  [[nodiscard]] bool has_found_any() const { return printed_ + unreadable_ > 0; }

  void hint_at_deletion(kube::Store& store) const {
    if (unseen_.empty()) return;
    const std::string& key = *unseen_.begin();
    if (const auto deletion = find_kube_deletion(store, key)) {
      say(fmt::format("{} was deleted at {}; --at {} shows it", selector_.select(key)->text(),
                      deletion->when, deletion->last_whole.value()));
    }
  }

  // Once objects are printed, an error goes to standard error, where kubectl does not read it.
  [[nodiscard]] Result<ExitCode> finish(const Result<void>& read = {}) const {
    if (printed_ > 0 && options_.output == "json") std::cout << "]}\n";
    const Result<void> result = read ? check_complete() : read;
    if (result) return ExitCode::ok;
    if (printed_ == 0) return result.error();
    return report(CommonOptions(), result.error());
  }

 private:
  Result<void> check_complete() const {
    if (!unseen_.empty()) {
      const kube::ObjectName name = *selector_.select(*unseen_.begin());
      return Error{ErrorCode::not_found,
                   name.text() + " did not exist at that moment" + name.place_text()};
    }
    if (!has_found_any())
      return Error{ErrorCode::not_found, "no such objects existed at that moment"};
    if (unreadable_ == 0) return {};
    return Error{ErrorCode::bad_request, fmt::format("{} of {} objects cannot be shown",
                                                     unreadable_, printed_ + unreadable_)};
  }

  const CommonOptions& options_;
  const KubeGetArguments& arguments_;
  const kube::Selector& selector_;
  std::set<std::string> unseen_;
  std::size_t printed_ = 0;
  std::size_t unreadable_ = 0;
};

Result<ExitCode> get_objects_of_backup(const CommonOptions& options,
                                       const KubeGetArguments& arguments, const kv::Moment& at) {
  ASSIGN_OR_RETURN(objects, arguments.backup.read(arguments.selection, at));
  kube::Kinds kinds(arguments.selection.prefix);
  kube::add_kinds_of(objects, kinds);
  ASSIGN_OR_RETURN(selector, kube::Selector::of(arguments.selection, std::move(kinds)));
  ManifestPrinter printer(options, arguments, selector);
  for (const auto& [key, value] : objects) printer.add(key, value.view());
  return printer.finish();
}

Result<ExitCode> get_objects(const CommonOptions& options, const KubeGetArguments& arguments) {
  ASSIGN_OR_RETURN(at, moment_of("--at", arguments.at));
  if (!arguments.backup.file.empty()) return get_objects_of_backup(options, arguments, at);
  ASSIGN_OR_RETURN(connection, connect_for_kube(options));
  const auto store = kube::store_of(*connection.client);
  ASSIGN_OR_RETURN(revision, store->revision_at(at));
  RETURN_IF_ERROR(explain_period(*connection.client, {}, at, at));
  ASSIGN_OR_RETURN(kinds, kube::read_kinds(*store, arguments.selection.prefix, revision));
  if (arguments.at)
    RETURN_IF_ERROR(store->check_known(kv::KeyRange::of_prefix(kinds.prefix()), revision));
  ASSIGN_OR_RETURN(selector, kube::Selector::of(arguments.selection, std::move(kinds)));
  ManifestPrinter printer(options, arguments, selector);
  for (const kv::KeyRange& range : selector.ranges()) {
    const auto read = store->scan(range, revision, [&printer](const kv::ScanItem& item) {
      printer.add(item.key.view(), item.value.view());
      return std::cout.good();
    });
    if (!read) return printer.finish(read);
  }
  if (!printer.has_found_any()) RETURN_IF_ERROR(selector.check_place(*store));
  printer.hint_at_deletion(*store);
  return printer.finish();
}

}  // namespace

void add_kube_get_command(CommandLine& line) {
  const auto arguments = std::make_shared<KubeGetArguments>();
  Command& command =
      line.add("kube get", "Print objects as they were, for kubectl apply", get_objects, arguments);
  add_selection_options(command, arguments->selection);
  add_moment(command, "--at", arguments->at, "The moment [now]");
  arguments->backup.add_to(command);
  command.option("--full", arguments->full, "Also the status, the UID and all other metadata");
  command.option("--show-secrets", arguments->show_secrets, "Show the data of Secrets");
  // Users of kubectl type `-o yaml`, which is the default here.
  std::string& output = *std::get<std::string*>(line.program.option_named("--output").target);
  const auto yaml_is_text = [](std::string& form) {
    if (form == "yaml") form = "table";
    return std::string();
  };
  command.option("-o,--output", output, "Output format")
      .one_of({"yaml", "table", "json", "jsonl"})
      .check(yaml_is_text)
      .hidden();
  command.example("Print a Deployment; add --at '1h ago' for the past",
                  "paxledger kube get deployment/web -n shop");
}

}  // namespace paxledger::cli

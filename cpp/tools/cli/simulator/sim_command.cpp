// sim: whole clusters in one thread and virtual time, each replayable from its seed.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <deque>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <sstream>
#include <system_error>
#include <utility>

#include "base/json/text.hpp"
#include "base/os/existing_file.hpp"
#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "base/time.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "cmdline/terminal/local_users_option.hpp"
#include "old_data/sim_case.hpp"
#include "sim/plan/minimize.hpp"
#include "sim/plan/plan_json.hpp"
#include "sim/plan/run.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/simulator/played_world.hpp"
#include "tools/cli/simulator/seed_workers.hpp"
#include "tools/cli/terminal.hpp"
#include "tools/console/web_server.hpp"

namespace paxledger::cli {
namespace {

using std::chrono::steady_clock;

constexpr std::size_t kTraceAroundFailure = 40;  // events
constexpr std::size_t kFailuresShown = 20;

struct SimArguments {
  std::string seeds;  // "7", or "1..1000"; empty: 1
  std::uint64_t jobs = 1;
  std::optional<std::uint32_t> nodes;
  std::optional<std::uint64_t> watchers;
  std::optional<std::uint64_t> workers;
  std::optional<std::uint64_t> members;
  std::optional<std::uint64_t> programs;
  bool bus = false;
  std::optional<double> minutes;  // of the safety phase
  // "all", "none", or a list; as the seed draws them if left out
  std::optional<std::string> faults;
  std::string case_file;  // a plan to run instead of a seed's
  std::string trace_file;
  std::string save_file;  // where the plan is written, or the smaller one
  bool minimize = false;
  bool stop_at_first = false;
  bool play = false;
  std::uint16_t port = 7301;
  std::vector<std::string> local_users;
};

ExitCode exit_code_of(sim::RunVerdict verdict) {
  switch (verdict) {
    case sim::RunVerdict::passed:
      return ExitCode::ok;
    case sim::RunVerdict::assertion:
      return ExitCode::simulated_assertion;
    case sim::RunVerdict::liveness:
      return ExitCode::simulated_liveness;
    case sim::RunVerdict::correctness:
      break;
  }
  return ExitCode::simulated_correctness;
}

Error wrong(const std::string& what) {
  return {ErrorCode::configuration, what};
}

Result<SeedRange> parse_seeds(const std::string& text) {
  SeedRange range{1, 1};
  if (text.empty()) return range;
  const char* const end = text.data() + text.size();
  auto parsed = std::from_chars(text.data(), end, range.first);
  range.last = range.first;
  if (parsed.ec == std::errc() && std::string_view(parsed.ptr, end).starts_with("..")) {
    parsed = std::from_chars(parsed.ptr + 2, end, range.last);
  }
  if (parsed.ec != std::errc() || parsed.ptr != end || range.last < range.first) {
    return wrong(fmt::format("--seeds: invalid value '{}': expected a number or A..B", text));
  }
  return range;
}

Result<void> choose_faults(const std::string& text, sim::FaultProfile& faults) {
  const std::uint64_t every_ms = faults.every_ms;
  faults = text == "all" ? sim::FaultProfile::all() : sim::FaultProfile::none();
  faults.every_ms = every_ms;
  if (text == "all" || text == "none") return {};
  std::istringstream words(text + ",");  // so that an empty text has one, invalid word
  for (std::string word; std::getline(words, word, ',');) {
    if (faults.set(word, true)) continue;
    return wrong(fmt::format("--faults: unknown kind '{}': expected all, none, or a list of {}",
                             word, fmt::join(sim::FaultProfile::kinds(), ", ")));
  }
  return {};
}

// What the options change in every plan.
Result<void> apply_options(const SimArguments& arguments, sim::Plan& plan) {
  sim::Profile& profile = plan.profile;
  if (arguments.nodes) profile.set_nodes(*arguments.nodes);
  if (arguments.programs) profile.use_programs(*arguments.programs);
  if (arguments.bus) profile.use_bus();
  if (arguments.watchers) profile.work.watchers = *arguments.watchers;
  if (arguments.workers) profile.work.workers = *arguments.workers;
  if (arguments.members) profile.work.members = *arguments.members;
  if (arguments.members.value_or(0) > 0) profile.options.limits.data_bytes_max = 0;
  if (arguments.minutes) {
    profile.safety_phase = std::chrono::duration_cast<Duration>(
        std::chrono::duration<double, std::ratio<60>>(*arguments.minutes));
    profile.work.operations = UINT64_MAX;
  }
  if (const auto checked = sim::check_script(plan); !checked) return wrong(checked.error().message);
  return arguments.faults ? choose_faults(*arguments.faults, profile.faults) : Result<void>();
}

std::string replay_command(const SimArguments& arguments, std::uint64_t seed) {
  std::string text = "paxledger sim ";
  text += arguments.case_file.empty() ? "--seed " + std::to_string(seed)
                                      : "--case " + shell_word(arguments.case_file);
  if (arguments.nodes) text += " --nodes " + std::to_string(*arguments.nodes);
  if (arguments.minutes) text += fmt::format(" --minutes {}", *arguments.minutes);
  if (arguments.programs) text += fmt::format(" --programs {}", *arguments.programs);
  if (arguments.bus) text += " --bus";
  if (arguments.watchers) text += fmt::format(" --watchers {}", *arguments.watchers);
  if (arguments.workers) text += fmt::format(" --workers {}", *arguments.workers);
  if (arguments.members) text += fmt::format(" --members {}", *arguments.members);
  if (arguments.faults) text += " --faults " + *arguments.faults;
  return text;
}

// --- one run --------------------------------------------------------------------------------

Error cannot_write(const std::string& what, const std::string& path) {
  return {ErrorCode::io, "cannot write the " + what + " to " + path};
}

// Before a run, which may take long: whether what comes of it can be written. Only a file of the
// same kind is replaced, which has `member` near its start.
Result<void> check_writable(const std::string& what, std::string_view member,
                            const std::string& path) {
  constexpr std::size_t kStartBytes = 64;
  if (path.empty() || is_stream(path)) return {};
  if (!std::ofstream(path, std::ios::app)) return cannot_write(what, path);
  ASSIGN_OR_RETURN(start, os::read_existing_start(path, kStartBytes));
  if (start.empty() || start.find(member) != std::string::npos) return {};
  return os::not_replaced(path, "not a " + what + " of the simulator");
}

// Virtual clocks start at one second.
std::string line_of(Instant at, std::string_view text) {
  return fmt::format("{:12.3f} ms  {}\n", 1000 * seconds_of(at.since_origin()) - 1000, text);
}

// Writes events as JSON lines where a file was asked for, and keeps the last ones as text.
class TraceWriter {
 public:
  explicit TraceWriter(const std::string& path) {
    if (!path.empty()) file_.emplace(Output::open(path));
  }

  void take(const sim::Event& event) {
    if (file_ && file_->ok()) (*file_)->stream() << sim::to_json(event) << '\n';
    last_.push_back(line_of(event.at, event.text));
    if (last_.size() > kTraceAroundFailure) last_.pop_front();
  }
  // Errors: io, if not all was written.
  Result<void> finish(const std::string& path) {
    if (!file_ || (file_->ok() && (*file_)->finish())) return {};
    return cannot_write("trace", path);
  }
  [[nodiscard]] const std::deque<std::string>& last() const { return last_; }

 private:
  std::optional<Result<Output>> file_;
  std::deque<std::string> last_;
};

Result<void> save(const sim::Plan& plan, const std::string& path) {
  if (path.empty() || write_output(path, old_data::case_of_plan(sim::to_json(plan)) + '\n'))
    return {};
  return cannot_write("case", path);
}

std::string text_of(const sim::RunResult& result, const std::string& replay) {
  std::string text = fmt::format(
      "{}: {}\n{:.1f} simulated seconds, {} blocks, {} answers, {} faults, {} elections\n"
      "trace hash {:016x}\n",
      to_string(result.verdict), result.profile, seconds_of(result.simulated), result.height,
      result.answered, result.faults, result.elections, result.trace_hash);
  if (!result.excuses.empty())
    text += fmt::format("excused: {}\n", fmt::join(result.excuses, ", "));
  if (!result.passed()) text += fmt::format("\n{}\n\nreplay: {}\n", result.failure, replay);
  return text;
}

std::string text_of(const sim::Minimized& small) {
  const sim::Profile& profile = small.plan.profile;
  std::string text = fmt::format(
      "\nsmallest case after {} runs: {} nodes, {} clients, {} operations each, {:.3f} s, {} "
      "faults\n",
      small.runs, profile.options.nodes, profile.work.clients, profile.work.operations,
      seconds_of(profile.safety_phase), small.plan.script.size());
  for (const sim::TimedFault& timed : small.plan.script) {
    text += line_of(timed.at, describe(timed.fault));
  }
  return text + small.result.failure + "\n";
}

Result<ExitCode> run_one(const CommonOptions& options, const SimArguments& arguments,
                         const sim::Plan& plan) {
  RETURN_IF_ERROR(check_writable("trace", R"("at_us")", arguments.trace_file));
  RETURN_IF_ERROR(check_writable("case", R"("paxledger_case")", arguments.save_file));
  TraceWriter trace(arguments.trace_file);
  const auto watched = [&] {
    return sim::run(plan, [&trace](const sim::Event& event) { trace.take(event); });
  };
  // Tracing takes time, so a run without --trace is traced only if it failed.
  const bool traced = !arguments.trace_file.empty();
  sim::RunReport report = traced ? watched() : sim::run(plan);
  if (!traced && !report.result.passed()) report = watched();
  const auto traced_whole = trace.finish(arguments.trace_file);
  const std::string replay = replay_command(arguments, plan.seed);
  const bool failed = !report.result.passed();
  Json json = json::parse_or_throw<Json>(sim::to_json(report.result));
  json["seed"] = plan.seed;
  json["replay"] = replay;
  std::string text = failed ? fmt::format("{}\n", fmt::join(trace.last(), "")) : "";
  text += text_of(report.result, replay);
  sim::Plan kept = plan;
  if (failed && arguments.minimize) {
    const bool terminal = ::isatty(STDERR_FILENO) == 1;
    const sim::Minimized small =
        sim::minimize(plan, report, {}, [terminal](std::size_t runs, std::size_t faults) {
          if (terminal) std::cerr << fmt::format("\r{} runs, {} faults left   ", runs, faults);
        });
    if (terminal) std::cerr << "\n";
    kept = small.plan;
    json["minimized"] = json::parse_or_throw<Json>(sim::to_json(small.plan));
    text += text_of(small);
  }
  const auto saved = save(kept, arguments.save_file);
  print(options, json, text);
  // What could not be written does not hide the verdict.
  ExitCode code = exit_code_of(report.result.verdict);
  for (const auto* done : {&traced_whole, &saved}) {
    if (*done) continue;
    std::cerr << "paxledger: " << done->error().message << "\n";
    if (!failed) code = ExitCode::other;
  }
  return code;
}

// --- many runs ------------------------------------------------------------------------------

class Summary {
 public:
  Summary(SeedRange range, bool shown)
      : range_(range), shown_(shown), began_(steady_clock::now()) {}

  void take(std::uint64_t seed, const sim::RunResult& result) {
    seeds_ += 1;
    simulated_ += result.simulated;
    height_ += result.height;
    answered_ += result.answered;
    faults_ += result.faults;
    elections_ += result.elections;
    slowest_ = std::max(slowest_, result.recovery_election_timeouts);
    // The sum does not depend on the order in which processes end.
    hash_ += result.trace_hash;
    for (const std::string& excuse : result.excuses) excuses_[excuse] += 1;
    if (!result.passed()) failures_.emplace(seed, result);
    show_progress(seeds_ == range_.count());
  }

  [[nodiscard]] ExitCode exit_code() const {
    // The worst failure decides: correctness, then assertion, then liveness.
    ExitCode code = ExitCode::ok;
    for (const auto& [seed, result] : failures_) {
      if (result.verdict == sim::RunVerdict::correctness) return exit_code_of(result.verdict);
      if (code != ExitCode::simulated_assertion) code = exit_code_of(result.verdict);
    }
    return code;
  }
  [[nodiscard]] bool failed() const { return !failures_.empty(); }

  [[nodiscard]] std::string text(const SimArguments& arguments) const {
    std::string text;
    std::size_t shown = 0;
    for (const auto& [seed, result] : failures_) {
      if (++shown > kFailuresShown) {
        text += fmt::format("… and {} more\n", failures_.size() - kFailuresShown);
        break;
      }
      text += fmt::format("seed {}: {}: {}\n  {}\n  replay: {}\n", seed, to_string(result.verdict),
                          result.failure.substr(0, result.failure.find('\n')), result.profile,
                          replay_command(arguments, seed));
    }
    return text +
           fmt::format(
               "{} of {} seeds passed, {} failed\n"
               "{:.0f} simulated seconds in {:.1f} s; {} blocks, {} answers, {} faults, {} "
               "elections\n"
               "slowest recovery: {:.1f} election timeouts; sum of trace hashes {:016x}\n",
               seeds_ - failures_.size(), range_.count(), failures_.size(), seconds_of(simulated_),
               elapsed(), height_, answered_, faults_, elections_, slowest_, hash_) +
           excuses_text();
  }

  [[nodiscard]] Json json(const SimArguments& arguments) const {
    Json failures = Json::array();
    for (const auto& [seed, result] : failures_) {
      Json one = json::parse_or_throw<Json>(sim::to_json(result));
      one["seed"] = seed;
      one["replay"] = replay_command(arguments, seed);
      failures.push_back(std::move(one));
    }
    return {{"ok", failures_.empty()},
            {"seeds", seeds_},
            {"failed", failures_.size()},
            {"simulated_s", seconds_of(simulated_)},
            {"elapsed_s", elapsed()},
            {"blocks", height_},
            {"answers", answered_},
            {"faults", faults_},
            {"elections", elections_},
            {"slowest_recovery_election_timeouts", slowest_},
            {"trace_hash_sum", fmt::format("{:016x}", hash_)},
            {"excuses", excuses_},
            {"failures", std::move(failures)}};
  }

 private:
  [[nodiscard]] double elapsed() const {
    return std::max(std::chrono::duration<double>(steady_clock::now() - began_).count(), 1e-3);
  }

  [[nodiscard]] std::string excuses_text() const {
    std::vector<std::string> counts;
    counts.reserve(excuses_.size());
    for (const auto& [name, seeds] : excuses_) counts.push_back(fmt::format("{} {}", name, seeds));
    if (counts.empty()) return "no seed used an excuse\n";
    return fmt::format("seeds that used an excuse: {}\n", fmt::join(counts, ", "));
  }

  void show_progress(bool last) {
    if (!shown_ || (elapsed() < next_ && !last)) return;
    next_ = elapsed() + 0.5;
    std::cerr << fmt::format("\r{} of {} seeds, {} failed   {}", seeds_, range_.count(),
                             failures_.size(), last ? "\n" : "");
  }

  SeedRange range_;
  bool shown_;
  steady_clock::time_point began_;
  double next_ = 0;
  std::uint64_t seeds_ = 0;
  Duration simulated_{0};
  std::uint64_t height_ = 0;
  std::uint64_t answered_ = 0;
  std::uint64_t faults_ = 0;
  std::uint64_t elections_ = 0;
  double slowest_ = 0;
  std::uint64_t hash_ = 0;
  std::map<std::string, std::uint64_t> excuses_;  // the number of seeds that used each excuse
  std::map<std::uint64_t, sim::RunResult> failures_;
};

Result<ExitCode> run_many(const CommonOptions& options, const SimArguments& arguments,
                          const SeedRange& range) {
  Summary summary(range, ::isatty(STDERR_FILENO) == 1);
  const auto plan_of = [&arguments](std::uint64_t seed) {
    sim::Plan plan = sim::Plan::draw(seed);
    static_cast<void>(apply_options(arguments, plan));  // they were checked before
    return plan;
  };
  const auto ran = run_seeds(range, arguments.jobs, plan_of,
                             [&](std::uint64_t seed, const sim::RunResult& result) {
                               summary.take(seed, result);
                               return !(arguments.stop_at_first && summary.failed());
                             });
  if (!ran) return ran.error();
  print(options, summary.json(arguments), summary.text(arguments));
  return summary.exit_code();
}

Result<sim::Plan> read_case(const std::string& path) {
  const auto bytes = os::read_whole_file(path);
  if (!bytes) return wrong("--case: " + bytes.error().message);
  const auto read = old_data::plan_of_case(os::decode_text(*bytes));
  if (!read) return wrong(path + ": " + read.error().message);
  auto plan = sim::parse_plan(read->plan);
  if (!plan) return wrong(path + ": " + plan.error().message);
  for (const std::string& each : read->warnings) std::cerr << "warning: " << each << "\n";
  return plan;
}

// Serves the page of the console for one simulated cluster, until a signal comes.
Result<ExitCode> play(const CommonOptions& options, const SimArguments& arguments, sim::Plan plan) {
  const EndSignals signals;
  ASSIGN_OR_RETURN(users, terminal::chosen_local_users(arguments.local_users));
  ASSIGN_OR_RETURN(guard, net::LocalGuard::open(users, net::LocalGuard::Setting::option));
  PlayedWorld world(std::move(plan));
  const auto server = console::WebServer::open(world, {"127.0.0.1", arguments.port},
                                               console::Rights::all, std::move(guard));
  if (!server) return server.error();
  print(options, Json{{"url", (*server)->url()}}, "simulated cluster: " + (*server)->url() + "\n");
  std::cout.flush();
  signals.wait();
  return ExitCode::ok;
}

// Three nodes without faults, and one client.
sim::Plan quiet_plan() {
  sim::Plan plan;
  plan.seed = 1;
  plan.profile = sim::Profile::usual();
  plan.profile.work.clients = 1;
  plan.profile.network.in_order = true;
  plan.random_faults = false;
  return plan;
}

Result<ExitCode> simulate(const CommonOptions& options, const SimArguments& arguments) {
  const auto range = parse_seeds(arguments.seeds);
  if (!range) return range.error();
  const bool single = range->count() == 1 || !arguments.case_file.empty();
  if (!single && (!arguments.trace_file.empty() || arguments.minimize || arguments.play ||
                  !arguments.save_file.empty())) {
    return wrong("--trace, --minimize, --play and --save are about one seed or case");
  }
  const bool is_quiet = arguments.play && arguments.seeds.empty();
  Result<sim::Plan> plan = is_quiet ? quiet_plan() : sim::Plan::draw(range->first);
  if (!arguments.case_file.empty()) plan = read_case(arguments.case_file);
  if (!plan) return plan.error();
  if (const auto applied = apply_options(arguments, *plan); !applied) {
    return applied.error();
  }
  if (arguments.play) return play(options, arguments, std::move(*plan));
  return single ? run_one(options, arguments, *plan) : run_many(options, arguments, *range);
}

}  // namespace

void add_sim_command(CommandLine& line) {
  const auto arguments = std::make_shared<SimArguments>();
  Command& command = line.add("sim", "Simulate whole clusters under faults, each from its seed",
                              simulate, arguments);
  command.option("--seed,--seeds", arguments->seeds, "A seed, or A..B");
  command.option("--jobs", arguments->jobs, "Parallel processes").between(1, 256);
  command.option("--nodes", arguments->nodes, "Number of nodes").between(1, 9);
  command.option("--watchers", arguments->watchers, "Clients that watch").between(0, 1000);
  command.option("--workers", arguments->workers, "Clients with leases, a lock and a topic")
      .between(0, 1000);
  command.option("--members", arguments->members, "Clients that share a queue of jobs")
      .between(0, 8);
  command.option("--programs", arguments->programs, "Programs that use the real client library")
      .between(0, sim::ProgramProfile::kCountMax);
  command.option("--bus", arguments->bus, "Programs also replay, subscribe by name, and request");
  command.option("--minutes", arguments->minutes, "Simulated time under faults")
      .between(0.001, 1440);
  command.option(
      "--faults", arguments->faults,
      fmt::format("all, none, or a list of {}", fmt::join(sim::FaultProfile::kinds(), ", ")));
  command.option("--case", arguments->case_file, "Run this saved case instead of a seed")
      .input()
      .excludes({"--seed"});
  command.option("--trace", arguments->trace_file, "Write every event to this file, as JSON lines")
      .output();
  command.option("--minimize", arguments->minimize, "Find a small case that fails in the same way");
  command.option("--save", arguments->save_file, "Write the case (the small one) to this file")
      .output();
  command.option("--play", arguments->play, "Watch and break this cluster in a browser");
  command.option("--port", arguments->port, "Port of that page; 0: any that is free");
  terminal::add_local_users_option(command, arguments->local_users).needs("--play");
  command.option("--stop-at-first", arguments->stop_at_first, "Stop at the first seed that fails");
  command.example("Simulate three nodes that crash",
                  "paxledger sim --seed 7 --nodes 3 --faults crashes");
}

}  // namespace paxledger::cli

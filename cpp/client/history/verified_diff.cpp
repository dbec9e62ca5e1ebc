#include "client/history/verified_diff.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "client/proofs/proof_file.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::client {
namespace {

// The state of one call of verify_diff(). run() has its steps.
class DiffVerification {
 public:
  DiffVerification(Client& client, ledger::ClusterKeys keys, kv::DiffQuery question,
                   const CallOptions& call)
      : client_(client), keys_(std::move(keys)), call_(call) {
    result_.answer.question = std::move(question);
    for (std::size_t i = 0; i < client.options().endpoints.size(); ++i) endpoints_.insert(i);
  }

  // After a success, the caller continues on the file thread.
  Async<Result<VerifiedDiff>> run() {
    const kv::DiffQuery only_revision{.limit = 0};
    const Pages newest = co_await ask_all(only_revision);
    CO_RETURN_IF_ERROR(choose_revisions(newest));

    kv::DiffQuery to_sign = result_.answer.question;
    to_sign.signs = true;
    const Pages notes = co_await ask_all(to_sign);
    CO_ASSIGN_OR_RETURN(sources, find_majority(notes));

    for (;;) {
      const Source source = sources.back();
      sources.pop_back();
      const Result<void> fetched = co_await fetch_rows(source);
      if (fetched) co_return std::move(result_);
      if (sources.empty()) co_return fetched.error();
    }
  }

 private:
  using Pages = std::map<std::size_t, kv::DiffPage>;  // by endpoint
  struct Reply {
    std::size_t endpoint;
    Result<kv::DiffPage> page;
  };
  struct Source {
    std::size_t endpoint;
    NodeId node;
  };
  // The nodes that have signed the same text.
  struct Signers {
    std::string signatures;
    std::set<NodeId> nodes;
    std::vector<Source> sources;
  };

  Async<Reply> ask(std::size_t endpoint, const kv::DiffQuery& query) const {
    const AsyncCalls calls(client_);
    const CallOptions call{call_.deadline, endpoint, call_.tie};
    Result<kv::DiffPage> page = co_await calls.diff(query, call);
    co_return Reply{endpoint, std::move(page)};
  }

  // Asks all nodes that have not failed so far.
  Async<Pages> ask_all(const kv::DiffQuery& query) {
    std::vector<Async<Reply>> requests;
    requests.reserve(endpoints_.size());
    for (const std::size_t endpoint : endpoints_) requests.push_back(ask(endpoint, query));
    std::vector<Reply> replies = co_await when_all(requests);
    Pages pages;
    for (Reply& reply : replies) {
      if (reply.page) {
        pages.emplace(reply.endpoint, std::move(*reply.page));
      } else {
        note_failure(reply.endpoint, reply.page.error());
      }
    }
    co_return std::move(pages);
  }

  void note_failure(std::size_t endpoint, const Error& error) {
    endpoints_.erase(endpoint);
    failures_ += "; " + client_.options().endpoints[endpoint] + ": " + error.message;
    if (is_retryable(error.code)) {
      ++retryable_failures_;
    } else if (failure_.code != ErrorCode::pruned) {
      failure_ = error;
    }
    if (error.code == ErrorCode::repairing) is_any_repairing_ = true;
  }

  [[nodiscard]] Error no_majority(std::size_t answers) const {
    ErrorCode code = failure_.code;
    if (code != ErrorCode::pruned && code != ErrorCode::no_quorum) return failure_;
    // `pruned` is final, so it is wrong while other nodes may still complete the majority.
    if (is_majority(answers + retryable_failures_)) code = ErrorCode::no_quorum;
    if (is_any_repairing_) code = ErrorCode::repairing;
    const bool is_pruned = code == ErrorCode::pruned;
    return {code, std::string(is_pruned ? "too few nodes keep this part of the history: " : "") +
                      std::to_string(answers) + " of the " + std::to_string(keys_.keys.size()) +
                      " voters answered, and a verified answer needs a majority" + failures_};
  }

  [[nodiscard]] bool is_majority(std::size_t count) const { return 2 * count > keys_.keys.size(); }

  // All nodes must answer for the same revisions. So "the present" is the median of their newest
  // revisions, which one node alone can neither lower nor raise.
  Result<void> choose_revisions(const Pages& newest) {
    if (!is_majority(newest.size())) return no_majority(newest.size());
    std::vector<Revision> revisions;
    revisions.reserve(newest.size());
    for (const auto& [endpoint, page] : newest) revisions.push_back(page.until);
    std::ranges::sort(revisions);
    kv::DiffQuery& question = result_.answer.question;
    for (kv::Moment* moment : {&question.since, &question.until}) {
      if (!moment->revision) moment->revision = revisions[revisions.size() / 2];
    }
    return {};
  }

  // Keeps the note that a majority has signed, and returns those nodes.
  Result<std::vector<Source>> find_majority(const Pages& notes) {
    std::map<std::string, Signers> by_text;
    std::size_t answers = 0;
    for (const auto& [endpoint, page] : notes) {
      const std::string_view note = page.body.view();
      const std::string text(ledger::text_of_note(note));
      const std::vector<NodeId> nodes = ledger::signers_of(note, keys_);
      if (nodes.size() != 1) continue;  // The node is not a voter.
      Signers& signers = by_text[text];
      if (!signers.nodes.insert(nodes.front()).second) continue;
      signers.signatures += note.substr(text.size() + 1);
      signers.sources.push_back({endpoint, nodes.front()});
      ++answers;
    }
    const auto agreed = std::ranges::find_if(
        by_text, [this](const auto& each) { return is_majority(each.second.nodes.size()); });
    if (agreed == by_text.end() && by_text.size() <= 1) return no_majority(answers);
    if (agreed == by_text.end()) return disagreement(by_text);
    for (const auto& [text, signers] : by_text) {
      if (text == agreed->first) continue;
      for (const NodeId node : signers.nodes) note_dissent(node, "signed");
    }
    result_.answer.note = agreed->first + "\n" + agreed->second.signatures;
    return agreed->second.sources;
  }

  [[nodiscard]] Error disagreement(const std::map<std::string, Signers>& by_text) const {
    std::string groups;
    for (const auto& [text, signers] : by_text) {
      groups += groups.empty() ? "one answer from" : ", another from";
      for (const NodeId node : signers.nodes) groups += " node " + std::to_string(node.value());
    }
    return {ErrorCode::unverified,
            "the nodes disagree, and no answer has a majority: " + groups + failures_};
  }

  void note_dissent(NodeId node, const char* what) {
    result_.dissent.push_back("node " + std::to_string(node.value()) + " " + what +
                              " another answer than the majority; run `paxledger verify`");
  }

  // Reads the rows from one node, and checks that they are the ones that were signed.
  Async<Result<void>> fetch_rows(const Source& source) {
    SignedAnswer& answer = result_.answer;
    const auto diff = std::make_shared<Diff>(answer.question, call_.tie);
    const CallOptions call{call_.deadline, source.endpoint};
    const auto read_all = [&](const Done<Diff::Page>& done) { diff->rest(client_, call, done); };
    CO_ASSIGN_OR_RETURN(rows, co_await result_of<Result<Diff::Page>>(read_all));
    answer.since = diff->since();
    answer.until = diff->until();
    answer.rows = std::move(rows);

    co_await switch_to_file_thread(client_);  // Hashing may take long.
    auto signers = answer.verify(keys_);
    if (!signers) {
      note_dissent(source.node, "sent");
      co_return signers.error();
    }
    result_.signers = std::move(*signers);
    co_return {};
  }

  Client& client_;
  const ledger::ClusterKeys keys_;
  const CallOptions& call_;
  VerifiedDiff result_;
  std::set<std::size_t> endpoints_;  // the endpoints that have not failed

  // The reasons why there is no majority.
  std::string failures_;
  std::size_t retryable_failures_ = 0;
  bool is_any_repairing_ = false;
  Error failure_{ErrorCode::no_quorum, "no quorum"};  // the most telling one
};

Async<Result<VerifiedDiff>> run_verified_diff(std::shared_ptr<Verifier> verifier,
                                              kv::DiffQuery question,
                                              std::optional<std::filesystem::path> file,
                                              CallOptions call) {
  // A verified read establishes the keys, and shows that they still sign the known history.
  const auto prove_keys = [&](const Done<Proven>& done) {
    verifier->prove(kv::KeyRange::of_prefix(kv::kSignerPrefix), call, done);
  };
  CO_RETURN_IF_ERROR(co_await result_of<Result<Proven>>(prove_keys));
  const ledger::ClusterKeys keys = *verifier->trust().keys;
  DiffVerification verification(verifier->client(), keys, std::move(question), call);
  CO_ASSIGN_OR_RETURN(verified, co_await verification.run());
  if (file) {
    CO_RETURN_IF_ERROR(
        save_proof_file(*file, ProofKind::answer, keys.cluster, verified.answer.encode()));
  }
  co_return std::move(verified);
}

}  // namespace

void verify_diff(const std::shared_ptr<Verifier>& verifier, kv::DiffQuery question,
                 std::optional<std::filesystem::path> proof_file, const CallOptions& call,
                 Done<VerifiedDiff> done) {
  if (call.endpoint)
    return done(Error{ErrorCode::bad_request, "a verified answer asks all nodes; do not name one"});
  spawn(run_verified_diff(verifier, std::move(question), std::move(proof_file), call.tied()),
        std::move(done));
}

}  // namespace paxledger::client

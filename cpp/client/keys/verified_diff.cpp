#include "client/keys/verified_diff.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "client/keys/diff.hpp"
#include "client/transport/files.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::client {
namespace {

// One step at a time: the keys, the newest revision, the signatures, and the rows.
class Inquiry : public std::enable_shared_from_this<Inquiry> {
 public:
  Inquiry(std::shared_ptr<Verifier> verifier, kv::DiffQuery question,
          std::optional<std::filesystem::path> file, const CallOptions& call,
          Done<VerifiedDiff> done)
      : verifier_(std::move(verifier)),
        client_(verifier_->client()),
        file_(std::move(file)),
        call_(call.tied()),
        done_(std::move(done)) {
    result_.answer.question = std::move(question);
  }

  // A verified read establishes the keys, and shows that they still sign the known history.
  void start() {
    verifier_->prove(kv::KeyRange::of_prefix(kv::kSignerPrefix), call_,
                     [self = shared_from_this()](const Result<Proven>& proven) {
                       if (!proven) return self->done_(proven.error());
                       self->keys_ = *self->verifier_->trust().keys;
                       for (std::size_t i = 0; i < self->client_.options().endpoints.size(); ++i)
                         self->endpoints_.push_back(i);
                       self->ask_all({.limit = 0}, &Inquiry::take_newest);
                     });
  }

 private:
  // What some nodes have signed.
  struct Version {
    std::string signatures;
    std::set<NodeId> nodes;
    std::vector<std::pair<std::size_t, NodeId>> endpoints;
  };

  void ask_all(const kv::DiffQuery& query, void (Inquiry::*then)()) {
    const auto asked = std::exchange(endpoints_, {});
    pages_.clear();
    awaited_ = asked.size();
    for (const std::size_t endpoint : asked) {
      const auto take = [self = shared_from_this(), endpoint, then](Result<kv::DiffPage> page) {
        std::unique_lock lock(self->mutex_);
        if (page) self->pages_.emplace(endpoint, std::move(*page));
        if (!page) self->note_failure(endpoint, page.error());
        if (--self->awaited_ > 0) return;
        lock.unlock();
        ((*self).*then)();
      };
      client_.diff(query, {call_.deadline, endpoint, call_.tie}, take);
    }
  }

  void note_failure(std::size_t endpoint, const Error& error) {
    failures_ += "; " + client_.options().endpoints[endpoint] + ": " + error.message;
    const bool may_retry =
        is_refusal(error.code) || error.code == ErrorCode::timeout || error.code == ErrorCode::io;
    if (!may_retry && failure_.code != ErrorCode::pruned) failure_ = error;
    if (may_retry) ++delayed_;
    if (error.code == ErrorCode::repairing) is_any_repairing_ = true;
  }

  void fail_without_majority(std::size_t answers) {
    ErrorCode code = failure_.code;
    if (code != ErrorCode::pruned && code != ErrorCode::no_quorum) return done_(failure_);
    // `pruned` is final, so it is wrong while other nodes may still complete the majority.
    if (is_majority(answers + delayed_)) code = ErrorCode::no_quorum;
    if (is_any_repairing_) code = ErrorCode::repairing;
    const bool is_pruned = code == ErrorCode::pruned;
    done_(
        Error{code, std::string(is_pruned ? "too few nodes keep this part of the history: " : "") +
                        std::to_string(answers) + " of the " + std::to_string(keys_.keys.size()) +
                        " voters answered, and a verified answer needs a majority" + failures_});
  }

  [[nodiscard]] bool is_majority(std::size_t count) const { return 2 * count > keys_.keys.size(); }

  // All must answer for the same revisions. One node alone can neither lower nor raise the median.
  void take_newest() {
    if (!is_majority(pages_.size())) return fail_without_majority(pages_.size());
    std::vector<Revision> revisions;
    for (const auto& [endpoint, page] : pages_) {
      endpoints_.push_back(endpoint);
      revisions.push_back(page.until);
    }
    std::ranges::sort(revisions);
    kv::DiffQuery& question = result_.answer.question;
    for (kv::Moment* moment : {&question.since, &question.until}) {
      if (!moment->revision) moment->revision = revisions[revisions.size() / 2];
    }
    kv::DiffQuery to_sign = question;
    to_sign.signs = true;
    ask_all(to_sign, &Inquiry::take_signatures);
  }

  void take_signatures() {
    std::map<std::string, Version> versions;  // by the signed text
    std::size_t answers = 0;
    for (const auto& [endpoint, page] : pages_) {
      const std::string_view note = page.body.view();
      const std::string text(ledger::text_of_note(note));
      const std::vector<NodeId> signers = ledger::signers_of(note, keys_);
      if (signers.size() != 1) continue;  // not a voter
      Version& version = versions[text];
      if (!version.nodes.insert(signers.front()).second) continue;
      version.signatures += note.substr(text.size() + 1);
      version.endpoints.emplace_back(endpoint, signers.front());
      ++answers;
    }
    const auto agreed = std::ranges::find_if(
        versions, [this](const auto& each) { return is_majority(each.second.nodes.size()); });
    if (agreed == versions.end() && versions.size() <= 1) return fail_without_majority(answers);
    if (agreed == versions.end()) return done_(disagreement(versions));
    for (const auto& [text, version] : versions) {
      if (text == agreed->first) continue;
      for (const NodeId node : version.nodes) note_dissent(node, "signed");
    }
    result_.answer.note = agreed->first + "\n" + agreed->second.signatures;
    sources_ = agreed->second.endpoints;
    fetch_rows(Error{ErrorCode::unverified, "no node sent the answer that was signed"});
  }

  [[nodiscard]] Error disagreement(const std::map<std::string, Version>& versions) const {
    std::string groups;
    for (const auto& [text, version] : versions) {
      groups += groups.empty() ? "one answer from" : ", another from";
      for (const NodeId node : version.nodes) groups += " node " + std::to_string(node.value());
    }
    return {ErrorCode::unverified,
            "the nodes disagree, and no answer has a majority: " + groups + failures_};
  }

  void note_dissent(NodeId node, const char* what) {
    result_.dissent.push_back("node " + std::to_string(node.value()) + " " + what +
                              " another answer than the majority; run `paxledger verify`");
  }

  void fetch_rows(const Error& last_failure) {
    if (sources_.empty()) return done_(last_failure);
    const auto [endpoint, node] = sources_.back();
    sources_.pop_back();
    const auto diff = std::make_shared<Diff>(result_.answer.question, call_.tie);
    const auto take = [self = shared_from_this(), diff, node = node](Result<Diff::Page> rows) {
      if (!rows) return self->fetch_rows(rows.error());
      SignedAnswer& answer = self->result_.answer;
      answer.since = diff->since();
      answer.until = diff->until();
      answer.rows = std::move(*rows);
      // Hashing may take long.
      self->client_.on_file_thread([self, node] { self->check_rows(node); });
    };
    diff->rest(client_, {call_.deadline, endpoint}, take);
  }

  void check_rows(NodeId source) {
    auto signers = result_.answer.verify(keys_);
    if (!signers) return note_dissent(source, "sent"), fetch_rows(signers.error());
    result_.signers = std::move(*signers);
    const auto saved = file_ ? write_atomically(*file_, result_.answer.encode()) : Result<void>();
    saved ? done_(std::move(result_)) : done_(saved.error());
  }

  const std::shared_ptr<Verifier> verifier_;
  Client& client_;
  const std::optional<std::filesystem::path> file_;
  const CallOptions call_;
  const Done<VerifiedDiff> done_;
  VerifiedDiff result_;
  ledger::ClusterKeys keys_;
  std::vector<std::size_t> endpoints_;                   // to ask next
  std::vector<std::pair<std::size_t, NodeId>> sources_;  // that signed the answer

  std::mutex mutex_;  // for the rest, while several requests are under way
  std::size_t awaited_ = 0;
  std::map<std::size_t, kv::DiffPage> pages_;  // by endpoints
  std::string failures_;
  std::size_t delayed_ = 0;  // This many nodes have failed in a way that may pass.
  bool is_any_repairing_ = false;
  Error failure_{ErrorCode::no_quorum, "no quorum"};  // the most telling one
};

}  // namespace

void verify_diff(const std::shared_ptr<Verifier>& verifier, kv::DiffQuery question,
                 std::optional<std::filesystem::path> proof_file, const CallOptions& call,
                 Done<VerifiedDiff> done) {
  if (call.endpoint) return done(Error{ErrorCode::bad_request, "a verified answer asks all nodes"});
  std::make_shared<Inquiry>(verifier, std::move(question), std::move(proof_file), call,
                            std::move(done))
      ->start();
}

}  // namespace paxledger::client

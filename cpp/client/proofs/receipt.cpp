#include "client/proofs/receipt.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "client/proofs/proof_file.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/request.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::client {
namespace {

bool changes_keys(const kv::StepResult& result) {
  if (result.step.kind == kv::Step::Kind::remove) return result.count > 0;
  return result.step.kind == kv::Step::Kind::put ||
         std::ranges::any_of(result.results, changes_keys);
}

// Returns the first line of the receipt for the writes of a transaction.
std::string_view receipt_magic_for(std::string_view writes) {
  for (ByteReader in(writes); !in.empty();) {
    if (kv::read_step(in).increments) return kIncrementReceiptMagic;
  }
  return kTransactionReceiptMagic;
}

// A write whose receipt is wanted.
struct WantedReceipt {
  std::shared_ptr<Verifier> verifier;
  std::optional<std::filesystem::path> file;
  std::string key;    // empty for a transaction
  std::string value;  // For a transaction, this has its bytes, and once it has run, its writes.
  std::optional<Revision> if_revision;

  [[nodiscard]] bool is_transaction() const { return key.empty(); }

  [[nodiscard]] kv::Operation command() const {
    if (is_transaction()) return kv::Transaction{value, true};
    return kv::Put{key, value, if_revision, true};
  }

  // Checks that the receipt can be saved, and returns the height of the newest known checkpoint.
  [[nodiscard]] Result<Height> prepare() const {
    ASSIGN_OR_RETURN(known, verifier->remembered_height());
    if (!file) return known;
    const auto keys = verifier->trust().keys;
    const auto cluster = keys ? std::optional(keys->cluster) : verifier->client().options().cluster;
    RETURN_IF_ERROR(check_proof_file(*file, ProofKind::receipt, cluster));
    return known;
  }

  // Builds the receipt, checks it, and writes it to the file. `known` is the result of prepare().
  [[nodiscard]] Result<std::string> save(const Result<Proven>& proven, Height known) const {
    if (!proven) return proven.error();
    if (proven->page.items.empty()) {
      return Error{ErrorCode::unverified, "the checkpoint has no receipt for this revision"};
    }
    auto proof = *kv::decode_proof(proven->page.proof.view());
    proof.consistency = {};
    std::string receipt(is_transaction() ? receipt_magic_for(value) : kReceiptMagic);
    append_sized(receipt, value);
    receipt += kv::encode_proof(proof);
    ASSIGN_OR_RETURN(write, verify_receipt(receipt, *verifier->trust().keys));
    if (write.key != key) return Error{ErrorCode::unverified, "the receipt is for another key"};
    if (write.height <= known) {
      return Error{ErrorCode::unverified, "the receipt is for an earlier write of the same value"};
    }
    if (file) {
      RETURN_IF_ERROR(
          save_proof_file(*file, ProofKind::receipt, write.checkpoint.cluster, receipt));
    }
    return receipt;
  }
};

Async<ReceiptOutcome> write_and_fetch_receipt(WantedReceipt wanted, CallOptions call) {
  Client& client = wanted.verifier->client();
  const AsyncCalls calls(client);
  const Budget budget(client, call);

  co_await switch_to_file_thread(client);
  const Result<Height> known = wanted.prepare();
  if (!known) {
    const Error& error = known.error();
    co_return ReceiptOutcome{Outcome::of({error.code, error.message + "; nothing was written"})};
  }

  const kv::Operation command = wanted.command();
  const CallOptions rest = budget.left();
  const Outcome put = co_await calls.execute(command, rest);
  if (!put.ok()) co_return ReceiptOutcome{put};
  if (wanted.is_transaction()) {
    const auto results = kv::decode_results(wanted.value, put.value.view());
    if (results && !changes_keys(*results)) co_return ReceiptOutcome{put};
    wanted.value = kv::writes_of(wanted.value, kv::choices_of(put.value.view()));
  }

  const auto prove = [&](const Done<Proven>& done) {
    wanted.verifier->get(kv::numbered_key(kv::kReceiptPrefix, put.revision.value()), call, done);
  };
  const Result<Proven> proven = co_await result_of<Result<Proven>>(prove);

  co_await switch_to_file_thread(client);
  Result<std::string> saved = wanted.save(proven, *known);
  if (saved) co_return ReceiptOutcome{put, {}, std::move(*saved)};
  Error error = saved.error();
  error.message = std::string(wanted.is_transaction() ? "the transaction" : "the value") +
                  " was written with revision " + std::to_string(put.revision.value()) +
                  ", but there is no receipt: " + error.message;
  co_return ReceiptOutcome{put, error};
}

}  // namespace

Result<ProvenWrite> verify_receipt(std::string_view receipt, const ledger::ClusterKeys& keys) {
  const auto invalid = [](const std::string& why) {
    return Error{ErrorCode::unverified, "invalid receipt: " + why};
  };
  const bool is_transaction =
      receipt.starts_with(kTransactionReceiptMagic) || receipt.starts_with(kIncrementReceiptMagic);
  if (!is_transaction && !receipt.starts_with(kReceiptMagic))
    return invalid("expected a file of `put --receipt`");
  ByteReader in(receipt.substr(kReceiptMagic.size()));
  const std::string_view value = in.sized();
  const auto proof = kv::decode_proof(in.rest());
  if (!proof) return invalid(proof.error().message);
  const auto checkpoint = ledger::verify_note(proof->note, keys);
  if (!checkpoint) return invalid(checkpoint.error().message);
  const auto entries = kv::verify_range(proof->tree, checkpoint->state, proof->range);
  if (!entries) return invalid(entries.error().message);
  const std::string& key = proof->range.from;
  const bool is_one_receipt = key.starts_with(kv::kReceiptPrefix) && entries->size() == 1 &&
                              proof->range.to == key + '\0' && proof->consistency.empty();
  const auto fields = is_one_receipt ? kv::parse_receipt(entries->front().value) : std::nullopt;
  if (!fields || fields->key.starts_with(kv::kTransactionReceiptKey) != is_transaction)
    return invalid("it proves something else than a write");
  if (fields->value != ledger::sha256({value})) return invalid("another value was written");
  ByteReader writes(is_transaction ? value : "");
  while (!writes.empty()) kv::read_step(writes);
  if (writes.failed()) return invalid("its writes are malformed");
  if (is_transaction && !receipt.starts_with(receipt_magic_for(value))) {
    return invalid("its version does not match its writes");
  }
  return ProvenWrite{is_transaction ? "" : fields->key,
                     std::string(value),
                     Revision(kv::number_of(key)),
                     fields->height,
                     fields->timestamp,
                     *checkpoint};
}

void put_with_receipt(const std::shared_ptr<Verifier>& verifier, const kv::Operation& operation,
                      const std::optional<std::filesystem::path>& file, const CallOptions& call,
                      std::function<void(ReceiptOutcome)> done) {
  WantedReceipt wanted{verifier, file};
  if (const auto* const put = std::get_if<kv::Put>(&operation)) {
    if (const auto fits = check_sizes(put->key, put->value); !fits) {
      return done({Outcome::of(fits.error()), {}});
    }
    wanted.key = put->key;
    wanted.value = put->value;
    wanted.if_revision = put->if_revision;
  } else {
    wanted.value = std::get<kv::Transaction>(operation).body;
  }
  spawn(write_and_fetch_receipt(std::move(wanted), call), std::move(done));
}

}  // namespace paxledger::client

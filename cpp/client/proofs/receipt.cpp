#include "client/proofs/receipt.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"
#include "client/transport/files.hpp"
#include "client/transport/request.hpp"
#include "kv/state_keys.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::client {
namespace {

Result<void> check_writable(const std::filesystem::path& file) {
  std::error_code ignored;
  if (std::filesystem::exists(file, ignored) && !std::filesystem::is_regular_file(file, ignored)) {
    return Error{ErrorCode::io, "cannot write " + file.string() + ": not a regular file"};
  }
  if (::access((file.parent_path() / ".").c_str(), W_OK) == 0) return {};
  return io_error("write " + file.string());
}

bool changes_keys(const kv::StepResult& result) {
  if (result.step.kind == kv::Step::Kind::remove) return result.count > 0;
  return result.step.kind == kv::Step::Kind::put ||
         std::ranges::any_of(result.results, changes_keys);
}

// A write whose receipt is wanted. begin() and finish() run on the client's file thread.
struct WantedReceipt : std::enable_shared_from_this<WantedReceipt> {
  std::shared_ptr<Verifier> verifier;
  std::string key;    // empty for a transaction
  std::string value;  // of a transaction: its bytes, and then its writes
  std::optional<Revision> if_revision;
  std::optional<std::filesystem::path> file;
  CallOptions call;
  std::function<void(ReceiptOutcome)> done;
  Height known;  // of the newest checkpoint before the put

  void begin(const Budget& budget) {
    const auto writable = file ? check_writable(*file) : Result<void>();
    const auto height = writable ? verifier->remembered_height() : writable.error();
    if (!height) {
      const Error& error = height.error();
      return done({{.code = error.code, .message = error.message + "; nothing was written"}, {}});
    }
    known = *height;
    const kv::Operation operation = key.empty() ? kv::Operation(kv::Transaction{value, true})
                                                : kv::Put{key, value, if_revision, true};
    verifier->client().execute(operation, budget.left(),
                               [self = shared_from_this()](const Outcome& put) { self->ask(put); });
  }

  void ask(const Outcome& put) {
    if (!put.ok()) return done({put, {}});
    if (key.empty()) {
      const auto results = kv::decode_results(value, put.value.view());
      if (results && !changes_keys(*results)) return done({put, {}});
      value = kv::writes_of(value, kv::choices_of(put.value.view()));
    }
    verifier->get(kv::numbered_key(kv::kReceiptPrefix, put.revision.value()), call,
                  [self = shared_from_this(), put](const Result<Proven>& proven) {
                    self->verifier->client().on_file_thread(
                        [self, put, proven] { self->finish(put, proven); });
                  });
  }

  void finish(const Outcome& put, const Result<Proven>& proven) const {
    auto saved = save(proven);
    if (saved) return done({put, {}, std::move(*saved)});
    done({put, Error{saved.error().code,
                     std::string(key.empty() ? "the transaction" : "the value") +
                         " was written with revision " + std::to_string(put.revision.value()) +
                         ", but there is no receipt: " + saved.error().message,
                     saved.error().reason}});
  }

  [[nodiscard]] Result<std::string> save(const Result<Proven>& proven) const {
    if (!proven) return proven.error();
    if (proven->page.items.empty()) {
      return Error{ErrorCode::unverified, "the checkpoint has no receipt for this revision"};
    }
    auto proof = *kv::decode_proof(proven->page.proof.view());
    proof.consistency = {};
    std::string receipt(key.empty() ? kTransactionReceiptMagic : kReceiptMagic);
    append_sized(receipt, value);
    receipt += kv::encode_proof(proof);
    const auto write = verify_receipt(receipt, *verifier->trust().keys);
    if (!write) return write.error();
    if (write->key != key) return Error{ErrorCode::unverified, "the receipt is for another key"};
    if (write->height <= known) {
      return Error{ErrorCode::unverified, "the receipt is for an earlier write of the same value"};
    }
    if (!file) return receipt;
    if (auto written = write_atomically(*file, receipt); !written) return written.error();
    return receipt;
  }
};

}  // namespace

Result<ProvenWrite> verify_receipt(std::string_view receipt, const ledger::ClusterKeys& keys) {
  const auto invalid = [](const std::string& why) {
    return Error{ErrorCode::unverified, "invalid receipt: " + why};
  };
  const bool is_transaction = receipt.starts_with(kTransactionReceiptMagic);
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
  Client& client = verifier->client();
  const auto wanted = std::make_shared<WantedReceipt>();
  wanted->verifier = verifier;
  if (const auto* const put = std::get_if<kv::Put>(&operation)) {
    if (const auto fits = check_sizes(put->key, put->value); !fits) {
      return done({Outcome::of(fits.error()), {}});
    }
    wanted->key = put->key;
    wanted->value = put->value;
    wanted->if_revision = put->if_revision;
  } else {
    wanted->value = std::get<kv::Transaction>(operation).body;
  }
  wanted->file = file;
  wanted->call = call;
  wanted->done = std::move(done);
  client.on_file_thread([wanted, budget = Budget(client, call)] { wanted->begin(budget); });
}

}  // namespace paxledger::client

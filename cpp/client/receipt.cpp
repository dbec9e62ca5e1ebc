#include "client/receipt.hpp"

#include <unistd.h>

#include <utility>

#include "base/byte_reader.hpp"
#include "client/files.hpp"
#include "client/request.hpp"
#include "kv/state_keys.hpp"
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

// A put whose receipt is wanted. begin() and finish() run on the client's file thread.
struct WantedReceipt : std::enable_shared_from_this<WantedReceipt> {
  std::shared_ptr<Verifier> verifier;
  std::string key;
  std::string value;
  std::optional<std::filesystem::path> file;
  CallOptions call;
  std::function<void(ReceiptOutcome)> done;
  Height known;  // of the newest checkpoint before the put

  void begin(kv::Put command, const Budget& budget) {
    const auto writable = file ? check_writable(*file) : Result<void>();
    const auto height = writable ? verifier->remembered_height() : writable.error();
    if (!height) {
      const Error& error = height.error();
      return done({{.code = error.code, .message = error.message + "; nothing was written"}, {}});
    }
    known = *height;
    command.key = key;
    command.value = value;
    command.receipt = true;
    verifier->client().execute(command, budget.left(),
                               [self = shared_from_this()](const Outcome& put) { self->ask(put); });
  }

  void ask(const Outcome& put) {
    if (!put.ok()) return done({put, {}});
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
                     "the value was written with revision " + std::to_string(put.revision.value()) +
                         ", but there is no receipt: " + saved.error().message}});
  }

  [[nodiscard]] Result<std::string> save(const Result<Proven>& proven) const {
    if (!proven) return proven.error();
    if (proven->page.items.empty()) {
      return Error{ErrorCode::unverified, "the checkpoint has no receipt for this revision"};
    }
    auto proof = *kv::decode_proof(proven->page.proof.view());
    proof.consistency = {};
    std::string receipt(kReceiptMagic);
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
  if (!receipt.starts_with(kReceiptMagic)) return invalid("expected a file of `put --receipt`");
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
  if (!fields) return invalid("it proves something else than a write");
  if (fields->value != ledger::sha256({value})) return invalid("another value was written");
  return ProvenWrite{fields->key,    std::string(value), Revision(kv::number_of(key)),
                     fields->height, fields->timestamp,  *checkpoint};
}

void put_with_receipt(const std::shared_ptr<Verifier>& verifier, kv::Put command,
                      const std::optional<std::filesystem::path>& file, const CallOptions& call,
                      std::function<void(ReceiptOutcome)> done) {
  Client& client = verifier->client();
  const auto wanted = std::make_shared<WantedReceipt>();
  wanted->verifier = verifier;
  wanted->key = command.key;
  wanted->value = command.value;
  wanted->file = file;
  wanted->call = call;
  wanted->done = std::move(done);
  client.on_file_thread([wanted, command, budget = Budget(client.options(), call)] {
    wanted->begin(command, budget);
  });
}

}  // namespace paxledger::client

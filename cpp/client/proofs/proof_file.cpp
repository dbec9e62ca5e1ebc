#include "client/proofs/proof_file.hpp"

#include <unistd.h>

#include <string>

#include "base/byte_reader.hpp"
#include "base/os/existing_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "client/proofs/answer.hpp"
#include "client/proofs/receipt.hpp"
#include "client/transport/files.hpp"
#include "core/kv/tree/proof.hpp"

namespace paxledger::client {
namespace {

// A whole receipt fits into this, and so does the note of an answer.
constexpr std::size_t kProofStartBytes = std::size_t{1} << 26;

// Returns the signed note of a file, or nothing if the file is not of this kind.
std::optional<std::string> note_in_proof_file(std::string_view start, ProofKind kind) {
  const std::string_view magic = kind == ProofKind::receipt ? kReceiptMagic : kAnswerMagic;
  const std::string_view of_any_version = magic.substr(0, magic.rfind('/') + 1);
  ByteReader in(start);
  if (!in.bytes(magic.size()).starts_with(of_any_version)) return std::nullopt;
  if (kind == ProofKind::answer) return std::string(in.sized());
  (void)in.sized();  // the value
  const auto proof = kv::decode_proof(in.rest());
  if (!proof) return std::nullopt;
  return std::string(proof->note);
}

// The first line of every note names its cluster.
bool is_note_of_cluster(std::string_view note, ClusterId cluster) {
  const std::string own = ledger::answer_text(cluster, Digest());
  return note.starts_with(own.substr(0, own.find('\n') + 1));
}

}  // namespace

Result<void> check_proof_file(const std::filesystem::path& file, ProofKind kind,
                              std::optional<ClusterId> cluster) {
  ASSIGN_OR_RETURN(start, os::read_existing_start(file, kProofStartBytes));
  if (::access((file.parent_path() / ".").c_str(), W_OK) != 0) {
    return io_error("write " + file.string());
  }
  if (start.empty()) return {};
  const std::string name = kind == ProofKind::receipt ? "a receipt" : "a signed answer";
  const auto note = note_in_proof_file(start, kind);
  if (!note) return os::not_replaced(file, "not " + name);
  if (!cluster || is_note_of_cluster(*note, *cluster)) return {};
  return os::not_replaced(file, name + " of another cluster");
}

Result<void> save_proof_file(const std::filesystem::path& file, ProofKind kind, ClusterId cluster,
                             std::string_view bytes) {
  RETURN_IF_ERROR(check_proof_file(file, kind, cluster));
  return os::replace_file(file, bytes,
                          {.sync = os::Sync::file_and_readable_folder, .is_private = true});
}

}  // namespace paxledger::client

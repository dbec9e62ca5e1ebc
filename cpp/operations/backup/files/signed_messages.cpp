#include "operations/backup/files/signed_messages.hpp"

#include "base/byte_reader.hpp"
#include "core/ledger/signed_note.hpp"
#include "operations/backup/files/backup_file.hpp"

namespace paxledger::backup {

std::string text_to_sign(ClusterId cluster, std::string_view content) {
  return ledger::answer_text(cluster, kv::digest_of_placed(content));
}

std::string SignedMessages::encode(std::string_view note, std::string_view content) {
  std::string bytes;
  append_sized(bytes, note);
  return bytes.append(content);
}

Result<SignedMessages> SignedMessages::decode(std::string_view bytes, ClusterId cluster) {
  ByteReader in(bytes);
  const std::string_view note = in.sized();
  const std::string_view content = in.rest();
  if (in.failed() || ledger::text_of_note(note) != text_to_sign(cluster, content))
    return invalid_backup("some of its messages are not those that the nodes signed");
  auto places = kv::decode_placed(content);
  if (!places) return invalid_backup(places.error().message);
  return SignedMessages{note, std::move(*places)};
}

}  // namespace paxledger::backup

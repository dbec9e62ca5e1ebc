#include "servers/zeromq/curve/key_files.hpp"

#include <algorithm>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::curve {
namespace {

namespace fs = std::filesystem;

struct Certificate {
  std::vector<Key> public_keys;  // Several certificates may have been joined into one file.
  std::vector<Key> secret_keys;
};

Error bad_key_file(const fs::path& file, const std::string& problem) {
  return {ErrorCode::configuration, file.string() + " " + problem};
}

// Z85 has no quotes and no spaces, but it has # and =.
std::string without_quotes(std::string_view value) {
  if (value.starts_with('"') || value.starts_with('\'')) value.remove_prefix(1);
  return std::string(value.substr(0, value.find_first_of("\"' \t")));
}

Result<Certificate> read_certificate(const fs::path& file) {
  std::error_code unknown;  // Reading names the cause.
  if (fs::exists(file, unknown) && !fs::is_regular_file(file, unknown))
    return bad_key_file(file, "is not a file");
  const Result<std::string> bytes = os::read_whole_file(file);
  if (!bytes) return Error{ErrorCode::configuration, bytes.error().message};

  Certificate certificate;
  for (const std::string& line : os::text_lines(*bytes)) {
    std::string_view value = line;
    const std::string name(trimmed(take_until(value, '=')));
    if (name != "public-key" && name != "secret-key") continue;
    const std::optional<Key> key = Key::parse(without_quotes(trimmed(value)));
    if (!key) return bad_key_file(file, "has a " + name + " that is not 40 characters of Z85");
    (name == "public-key" ? certificate.public_keys : certificate.secret_keys).push_back(*key);
  }
  return certificate;
}

Result<KeyPair> read_own_keys(const fs::path& file) {
  ASSIGN_OR_RETURN(certificate, read_certificate(file));
  if (certificate.secret_keys.empty() && !certificate.public_keys.empty())
    return bad_key_file(file, "has only a public key; name the file that ends in .key_secret");
  if (certificate.secret_keys.empty()) {
    return bad_key_file(file,
                        "has no line `secret-key = \"KEY\"`; name a file NAME.key_secret, as "
                        "zmq.auth.create_certificates() writes it");
  }
  if (certificate.secret_keys.size() > 1) return bad_key_file(file, "has several secret keys");
  const KeyPair pair = KeyPair::of(certificate.secret_keys.front());
  const auto is_other = [&pair](const Key& key) { return key != pair.public_key; };
  if (std::ranges::any_of(certificate.public_keys, is_other))
    return bad_key_file(file, "has a public key that does not belong to its secret key");
  return pair;
}

Result<std::vector<Key>> read_public_keys(const fs::path& file) {
  ASSIGN_OR_RETURN(certificate, read_certificate(file));
  if (!certificate.public_keys.empty()) return certificate.public_keys;
  return bad_key_file(file,
                      "has no line `public-key = \"KEY\"`; expected a file NAME.key, as "
                      "zmq.auth.create_certificates() writes it");
}

// Hidden files are skipped, as by pyzmq. Editors and macOS leave such files beside the real ones.
Result<std::vector<fs::path>> key_files_in(const fs::path& folder) {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error)) {
    const std::string name = each->path().filename().string();
    if (name.ends_with(".key") && !name.starts_with('.')) files.push_back(each->path());
  }
  if (error) {
    return Error{ErrorCode::configuration,
                 "cannot read " + folder.string() + ": " + error.message()};
  }
  if (files.empty())
    return bad_key_file(folder, "has no file NAME.key; put the programs' public keys there");
  std::ranges::sort(files);
  return files;
}

Result<std::vector<Key>> read_client_keys(const fs::path& path) {
  std::error_code unknown;
  if (!fs::is_directory(path, unknown)) return read_public_keys(path);
  ASSIGN_OR_RETURN(files, key_files_in(path));
  std::vector<Key> all;
  for (const fs::path& file : files) {
    ASSIGN_OR_RETURN(keys, read_public_keys(file));
    all.insert(all.end(), keys.begin(), keys.end());
  }
  return all;
}

Result<std::vector<Key>> read_server_key(const fs::path& file) {
  ASSIGN_OR_RETURN(keys, read_public_keys(file));
  if (keys.size() > 1) return bad_key_file(file, "has several public keys");
  return keys;
}

Error for_setting(const std::string& setting, const Error& error) {
  return {error.code, setting + ": " + error.message};
}

}  // namespace

Result<Keys> load(const config::ZeromqCurve& files) {
  const Result<KeyPair> own = read_own_keys(files.secret);
  if (!own) return for_setting("curve.secret", own.error());
  if (!files.server.empty()) {
    const auto server = read_server_key(files.server);
    if (!server) return for_setting("curve.server", server.error());
    const std::optional<zmtp::SocketType> type = zmtp::parse_socket_type(files.socket);
    invariant(type.has_value(), "the settings name the socket type of a CURVE server");
    return Keys{.own = *own, .peers = *server, .server_type = type};
  }
  if (files.clients.empty()) return Keys{.own = *own};
  const auto clients = read_client_keys(files.clients);
  if (!clients) return for_setting("curve.clients", clients.error());
  return Keys{.own = *own, .peers = *clients};
}

}  // namespace paxledger::curve

#include "network/config/mirror_settings.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::config {

Result<EtcdEndpoint> EtcdEndpoint::parse(std::string_view url) {
  constexpr std::uint16_t kUsualPort = 2379;
  if (url.find('@') != std::string_view::npos) {
    return Error{ErrorCode::configuration,
                 "a URL of etcd must not have a user or a password; name a user and a password "
                 "file instead"};
  }
  const auto invalid = [url](const std::string& why) {
    return Error{ErrorCode::configuration,
                 "invalid URL of etcd \"" + printable(url) + "\": " + why};
  };
  std::string_view rest = trimmed(url);
  const std::string scheme = lower_ascii(take_until(rest, ':'));
  if ((scheme != "http" && scheme != "https") || !rest.starts_with("//")) {
    return invalid("it must begin with https:// or http://");
  }
  rest.remove_prefix(2);
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const auto address = net::parse_address(rest, kUsualPort);
  if (!address) return invalid(address.error().message);
  return EtcdEndpoint{*address, scheme == "https"};
}

std::string EtcdAccess::endpoints_text() const {
  std::string text;
  for (const std::string& url : endpoints) text += (text.empty() ? "" : ",") + url;
  return text;
}

Result<void> EtcdAccess::check() const {
  constexpr std::size_t kEndpointsBytesMax = 2048;
  const auto refuse = [](const std::string& why) { return Error{ErrorCode::configuration, why}; };
  if (endpoints.empty()) return refuse("no URL of etcd is named");
  if (endpoints_text().size() > kEndpointsBytesMax) return refuse("too many URLs of etcd");
  for (const std::string& url : endpoints) {
    ASSIGN_OR_RETURN(endpoint, EtcdEndpoint::parse(url));
    if (!endpoint.has_tls && (!cacert.empty() || !cert.empty())) {
      return refuse("certificates are named, but " + url + " is not encrypted; use https://");
    }
  }
  if (cert.empty() != key.empty()) {
    return refuse("the client certificate for etcd and its key are needed together");
  }
  if (user.find(':') != std::string::npos) {
    return refuse("the user of etcd must be a name alone; put the password into a password file");
  }
  if (user.empty() != (password_file.empty() && password.empty())) {
    return refuse("the user of etcd and its password file are needed together");
  }
  return {};
}

Result<MirrorStart> MirrorStart::parse(std::string_view text) {
  if (text == "now") return MirrorStart{.kind = Kind::now};
  if (text == "recent") return MirrorStart{.kind = Kind::recent};
  if (const auto number = parse_decimal<std::int64_t>(text); number > 0) {
    return MirrorStart{Kind::revision, Revision(static_cast<std::uint64_t>(*number))};
  }
  return Error{
      ErrorCode::configuration,
      "found \"" + printable(text) +
          "\", expected recent, now, or a revision of etcd from 1 on; etcd keeps no times"};
}

std::string MirrorStart::text() const {
  if (kind == Kind::revision) return std::to_string(revision.value());
  return kind == Kind::now ? "now" : "recent";
}

}  // namespace paxledger::config

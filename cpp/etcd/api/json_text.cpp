#include "etcd/api/json_text.hpp"

#include "base/json/base64.hpp"
#include "base/json/text.hpp"

namespace paxledger::etcd {

void append_json_string(std::string& out, std::string_view text) {
  out += json::quoted(text);
}

void append_base64_string(std::string& out, std::string_view bytes) {
  out += '"';
  out += json::to_base64(bytes);
  out += '"';
}

}  // namespace paxledger::etcd

// HTTP/1.1 with http-parser. One request is served at a time; those behind it wait unparsed.
#include <http_parser.h>

#include <array>
#include <charconv>

#include "base/text.hpp"
#include "servers/etcd/server/connection.hpp"
#include "servers/etcd/server/connection_pool.hpp"
#include "servers/etcd/server/protocol.hpp"

namespace paxledger::etcd {
namespace {

void append_status_line(std::string& out, int status) {
  out.append("HTTP/1.1 ").append(std::to_string(status)).append(" ");
  out.append(status == 499 ? "Cancelled" : http_status_str(static_cast<http_status>(status)));
  out += "\r\n";
}

class Http1 final : public Protocol {
 public:
  explicit Http1(Connection& connection) : connection_(connection) {
    http_parser_init(&parser_, HTTP_REQUEST);
    parser_.data = this;
  }

  bool receive(std::string_view bytes) override {
    if (unparsed_.empty()) bytes.remove_prefix(parse(bytes));
    unparsed_.back() += bytes;
    return true;
  }
  [[nodiscard]] bool wants_input() const override {
    return unparsed_.empty() && (exchange_ == nullptr || !exchange_->is_holding());
  }
  void update(Exchange&) override {}
  Then produce(std::string& out) override;
  [[nodiscard]] std::size_t queued_bytes() const override { return unparsed_.held_bytes(); }
  void drain() override { is_last_ = true; }

 private:
  static Http1& of(http_parser* parser) { return *static_cast<Http1*>(parser->data); }
  static const http_parser_settings& settings();

  std::size_t parse(std::string_view bytes);
  int add_to_head(std::string& part, std::string_view bytes);
  void end_header();
  void begin_request();
  void append_head(std::string& out);
  void append_body(std::string& out);
  void append_refusal(std::string& out);

  Connection& connection_;
  http_parser parser_{};
  ByteQueue unparsed_;
  RequestHead head_;
  std::string name_;
  std::string value_;
  Exchange* exchange_ = nullptr;
  std::size_t chunk_left_ = 0;
  int refusal_ = 0;  // the status for a request that cannot be parsed
  bool has_value_ = false;
  bool has_whole_request_ = false;
  bool owes_continue_ = false;
  bool is_chunked_ = false;
  bool is_last_ = false;
};

const http_parser_settings& Http1::settings() {
  static constexpr http_parser_settings kSettings{
      .on_message_begin =
          [](http_parser* parser) {
            of(parser).head_.clear();
            return 0;
          },
      .on_url =
          [](http_parser* parser, const char* bytes, std::size_t size) {
            return of(parser).add_to_head(of(parser).head_.path, {bytes, size});
          },
      .on_header_field =
          [](http_parser* parser, const char* bytes, std::size_t size) {
            of(parser).end_header();
            return of(parser).add_to_head(of(parser).name_, {bytes, size});
          },
      .on_header_value =
          [](http_parser* parser, const char* bytes, std::size_t size) {
            of(parser).has_value_ = true;
            return of(parser).add_to_head(of(parser).value_, {bytes, size});
          },
      .on_headers_complete =
          [](http_parser* parser) {
            of(parser).begin_request();
            return 0;
          },
      .on_body =
          [](http_parser* parser, const char* bytes, std::size_t size) {
            of(parser).exchange_->receive({bytes, size});
            return 0;
          },
      .on_message_complete =
          [](http_parser* parser) {
            Http1& http = of(parser);
            http.end_header();  // a trailer
            http.has_whole_request_ = true;
            http.exchange_->end_request();
            http_parser_pause(parser, 1);
            return 0;
          },
  };
  return kSettings;
}

// Returns how many bytes are used up.
std::size_t Http1::parse(std::string_view bytes) {
  if (bytes.empty() || has_whole_request_ || refusal_ != 0) return 0;
  if (is_last_ && exchange_ == nullptr) return 0;  // the connection may close before the reply
  const std::size_t count = http_parser_execute(&parser_, &settings(), bytes.data(), bytes.size());
  const http_errno error = HTTP_PARSER_ERRNO(&parser_);
  if (error != HPE_OK && error != HPE_PAUSED && refusal_ == 0) refusal_ = 400;
  return count;
}

int Http1::add_to_head(std::string& part, std::string_view bytes) {
  head_.bytes += bytes.size();
  if (head_.bytes > connection_.pool().limits().header_bytes) {
    refusal_ = 431;
    return 1;
  }
  part += bytes;
  return 0;
}

void Http1::end_header() {
  if (!std::exchange(has_value_, false)) return;
  head_.add(lower_ascii(name_), trimmed(value_));
  name_.clear();
  value_.clear();
}

void Http1::begin_request() {
  end_header();
  parser_.upgrade = 0;  // an offer of another protocol is ignored
  head_.method = http_method_str(static_cast<http_method>(parser_.method));
  head_.is_grpc = false;
  is_chunked_ = parser_.http_major == 1 && parser_.http_minor >= 1;
  if (!is_chunked_ || http_should_keep_alive(&parser_) == 0) is_last_ = true;
  owes_continue_ = head_.expects_continue && is_chunked_;
  exchange_ = &connection_.open(head_);
}

Protocol::Then Http1::produce(std::string& out) {
  while (out.size() < kWriteBytes && !connection_.is_closed()) {
    if (refusal_ != 0) {
      if (exchange_ == nullptr || !exchange_->slot.has_sent_head) append_refusal(out);
      return Then::linger;
    }
    if (exchange_ == nullptr) return is_last_ ? Then::close : Then::go_on;
    const Reply& reply = exchange_->reply();
    if (std::exchange(owes_continue_, false) && !reply.is_ended) {
      out += "HTTP/1.1 100 Continue\r\n\r\n";
    }
    if (!reply.is_ready()) break;
    if (!std::exchange(exchange_->slot.has_sent_head, true)) append_head(out);
    append_body(out);
    if (!reply.is_ended || !reply.body.empty()) break;

    if (is_chunked_) out += "0\r\n\r\n";
    connection_.release(*std::exchange(exchange_, nullptr));
    if (is_last_ || !has_whole_request_) return Then::linger;
    has_whole_request_ = false;
    http_parser_pause(&parser_, 0);
    unparsed_.take(parse(unparsed_.view()));
  }
  return Then::go_on;
}

void Http1::append_head(std::string& out) {
  const Reply& reply = exchange_->reply();
  if (reply.is_ended && !has_whole_request_) is_last_ = true;
  if (!reply.is_stream) is_chunked_ = false;
  append_status_line(out, reply.http_status);
  out.append("Content-Type: ").append(reply.content_type).append("\r\n");
  if (is_chunked_) out += "Transfer-Encoding: chunked\r\n";
  if (!reply.is_stream) {
    out.append("Content-Length: ").append(std::to_string(reply.body.view().size())).append("\r\n");
  }
  out += is_last_ ? "Connection: close\r\n\r\n" : "\r\n";
  if (exchange_->slot.omits_body) exchange_->take_reply(reply.body.view().size());
}

// Each line is one chunk: some clients parse chunks, not lines.
void Http1::append_body(std::string& out) {
  const ByteQueue& body = exchange_->reply().body;
  while (!body.empty() && out.size() < kWriteBytes) {
    if (chunk_left_ == 0) {
      chunk_left_ = is_chunked_ ? body.view().find('\n') + 1 : body.view().size();
      if (is_chunked_) {
        std::array<char, 16> digits{};
        out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), chunk_left_, 16).ptr);
        out += "\r\n";
      }
    }
    const std::size_t count = std::min(chunk_left_, kWriteBytes);
    out += body.view().substr(0, count);
    exchange_->take_reply(count);
    chunk_left_ -= count;
    if (chunk_left_ == 0 && is_chunked_) out += "\r\n";
  }
}

void Http1::append_refusal(std::string& out) {
  const std::string text = refusal_ == 431 ? "the headers are too large"
                                           : http_errno_description(HTTP_PARSER_ERRNO(&parser_));
  append_status_line(out, refusal_);
  out.append("Content-Type: ").append(kTextType).append("\r\nConnection: close\r\n");
  out.append("Content-Length: ").append(std::to_string(text.size() + 1)).append("\r\n\r\n");
  out.append(text).append("\n");
}

}  // namespace

std::unique_ptr<Protocol> make_http1(Connection& connection) {
  return std::make_unique<Http1>(connection);
}

}  // namespace paxledger::etcd

#include "servers/zeromq/replaceable_driver.hpp"

#include <tuple>

#include "base/try.hpp"
#include "client/transport/socket_driver.hpp"

namespace paxledger::zeromq {
namespace {

auto nodes_and_keys(const client::Options& options) {
  return std::tie(options.endpoints, options.secret_key, options.server_keys, options.cluster);
}

}  // namespace

Result<void> ReplaceableDriver::use(const client::Options& options) {
  if (current_ && nodes_and_keys(options) == nodes_and_keys(options_)) return {};
  ASSIGN_OR_RETURN(driver, client::SocketDriver::start(options));
  previous_.reset();
  {
    const std::scoped_lock lock(mutex_);
    options_ = options;
    previous_ = std::exchange(current_, std::move(driver));
  }
  if (previous_) previous_->begin_close(false, {});
  return {};
}

client::Driver* ReplaceableDriver::current() const {
  const std::scoped_lock lock(mutex_);
  return current_.get();
}

bool ReplaceableDriver::submit(client::Request& request) {
  request.done = [this, done = std::move(request.done)](client::Ended ended) {
    auto* const reply = std::get_if<wire::ValueReply>(&ended.reply);
    if (reply != nullptr && reply->code == ErrorCode::shutting_down && !is_closing_)
      *reply = client::failure(ErrorCode::io, "the front has changed to other nodes or keys");
    done(std::move(ended));
  };
  const std::scoped_lock lock(mutex_);
  if (request.only_endpoint) *request.only_endpoint %= options_.endpoints.size();
  return current_->submit(request);
}

void ReplaceableDriver::begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) {
  is_closing_ = true;
  current()->begin_close(abandon_session, revoked);
}

bool ReplaceableDriver::wait_closed(client::Clock::time_point until) {
  return (!previous_ || previous_->wait_closed(until)) && current()->wait_closed(until);
}

void ReplaceableDriver::close() {
  is_closing_ = true;
  if (previous_) previous_->close();
  current()->close();
}

}  // namespace paxledger::zeromq

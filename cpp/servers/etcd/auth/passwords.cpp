#include "servers/etcd/auth/passwords.hpp"

#include <crypt.h>
#include <openssl/crypto.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "base/os/task_thread.hpp"
#include "base/try.hpp"
#include "servers/etcd/service/errors.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kPasswordBytesMax = 72;  // bcrypt reads no more
constexpr std::size_t kWaitersMax = 2048;
constexpr int kNiceness = 10;
constexpr std::size_t kFloodFailuresMin = 8;
constexpr Duration kFloodPauseMax = std::chrono::seconds(1);

std::string bcrypt(const std::string& password, const std::string& setting) {
  if (!setting.starts_with("$2") || password.find('\0') != std::string::npos) return {};
  const auto memory = std::make_unique<crypt_data>();
  const char* const hash = crypt_rn(password.substr(0, kPasswordBytesMax).c_str(), setting.c_str(),
                                    memory.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

Passwords::Passwords(Loop& loop, unsigned cost) : loop_(&loop), cost_(cost) {
  flood_thread_.post([] { ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNiceness); });
}

bool Passwords::is_flooded() const {
  return failures_ >= kFloodFailuresMin && loop_->now() <= failed_at_ + kFloodPauseMax;
}

void Passwords::note_failure() {
  if (waiting_ == 0 && loop_->now() > failed_at_ + kFloodPauseMax) failures_ = 0;
  ++failures_;
  failed_at_ = loop_->now();
}

void Passwords::check_invariants() const {
  invariant(queues_.empty() == (waiting_ == 0), "the calls that wait for bcrypt are counted");
  invariant(waiting_ <= kWaitersMax, "a bounded number of calls waits for bcrypt");
  invariant(is_busy_ || waiting_ == 0, "calls wait for bcrypt only while one has the turn");
}

void Passwords::pass_turn() {
  check_invariants();
  is_busy_ = !queues_.empty();
  if (!is_busy_) return;
  auto queue = queues_.upper_bound(last_queue_);
  if (queue == queues_.end()) queue = queues_.begin();
  last_queue_ = queue->first;
  Waiter& next = *queue->second.extract(queue->second.begin()).mapped();
  if (queue->second.empty()) queues_.erase(queue);
  --waiting_;
  next.has_turn = true;
  next.wakeup.wake();
}

// Refuses the last call of the longest queue.
void Passwords::drop_one() {
  const auto queue =
      std::ranges::max_element(queues_, {}, [](const auto& each) { return each.second.size(); });
  queue->second.extract(std::prev(queue->second.end())).mapped()->wakeup.wake();
  if (queue->second.empty()) queues_.erase(queue);
  --waiting_;
}

Async<Result<std::string>> Passwords::compute(Call& call, std::string_view user,
                                              const std::string& password,
                                              const std::string& setting) {
  if (std::exchange(is_busy_, true)) {
    if (waiting_ == kWaitersMax) drop_one();
    Waiter waiter{Wakeup(*loop_)};
    queues_[(call.peer().host + ' ').append(user)].emplace(call.peer().failed_logins, &waiter);
    ++waiting_;
    check_invariants();
    co_await waiter.wakeup.wait();
    if (!waiter.has_turn) co_return refuse(Refusal::too_many_requests);
  }
  Result<std::string> hash = refuse(Refusal::timed_out);
  const auto work = [&password, &setting] { return bcrypt(password, setting); };
  os::TaskThread& thread = is_flooded() ? flood_thread_ : thread_;
  if (call.is_open()) hash = co_await run_on(thread, *loop_, work);
  pass_turn();
  co_return hash;
}

Async<Result<std::string>> Passwords::hash(Call& call, const std::string& password) {
  if (password.size() > kPasswordBytesMax) co_return refuse(Refusal::long_password);
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  if (crypt_gensalt_rn("$2a$", cost_, nullptr, 0, salt.data(), sizeof salt) == nullptr) {
    co_return Error{ErrorCode::io, "the library libcrypt makes no salt for bcrypt"};
  }
  const std::string setting = salt.data();
  auto hashed = co_await compute(call, "", password, setting);
  if (!hashed || !hashed->empty()) co_return hashed;
  co_return Error{ErrorCode::bad_request, "a password must not have a zero byte"};
}

Async<Result<void>> Passwords::verify(Call& call, const std::string& user,
                                      const std::string& password, const std::string& hash) {
  // A long password would hold the memory of other requests while it waits.
  if (password.size() > CRYPT_MAX_PASSPHRASE_SIZE) co_return refuse(Refusal::login_failed);
  ++call.peer().failed_logins;
  CO_ASSIGN_OR_RETURN(found, co_await compute(call, user, password, hash));
  if (found.empty() || found.size() != hash.size() ||
      CRYPTO_memcmp(found.data(), hash.data(), hash.size()) != 0) {
    note_failure();
    co_return refuse(Refusal::login_failed);
  }
  call.peer().failed_logins = 0;
  failures_ = 0;
  co_return {};
}

}  // namespace paxledger::etcd

// Serves a socket that replies to requests: REP, or with `side: workers` also DEALER and ROUTER.
//
// Where zmq_proxy puts the id of the requester, the first frame has a *token* that names the
// request. The first reply with that token acknowledges the request. A REP socket gets one request
// at a time. The others get many, and may reply in any order, and several times.
//
// A socket that has connected again may still answer what it got on its old connection. For REP,
// the token is the number of the message, so that reply counts if the socket has the request again.
// For the others, each sending has a token of its own. Otherwise the reply of a second run would
// pass for a further reply of the first.
//
// suspects.hpp says when the end of a worker uses up an attempt.
#pragma once

#include <deque>

#include "servers/zeromq/requests/reply_writer.hpp"
#include "servers/zeromq/requests/suspects.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/workers/worker_pool.hpp"

namespace paxledger::zeromq {

// What the workers of one entry share. It outlives them.
struct RequestWorkerParts {
  // A request that may get further replies.
  struct Answered {
    std::shared_ptr<ReplyWriter::Series> replies;
    bool is_verbatim = false;
  };

  explicit RequestWorkerParts(const EntryParts& its_entry);

  const EntryParts entry;
  WorkerPool pool;
  ReplyWriter writer{entry};
  Suspects suspects;
  RecentMap<std::string, Answered> answered;  // by token
  std::uint64_t last_sending;                 // It begins at random, since tokens outlive a front.
  std::size_t request_bytes = 0;              // of the requests that the workers have
};

class RequestWorker final : public Role, private Worker {
 public:
  RequestWorker(Connection& connection, RequestWorkerParts& parts);
  ~RequestWorker() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override { parts_.pool.fill(); }
  void tick(Instant now) override;
  void drain() override;
  [[nodiscard]] bool accepts_input() const override { return !parts_.writer.is_full(); }
  void add_to(EntryReport& report) const override;

 private:
  struct Job {
    std::shared_ptr<client::Message> message;
    std::string token;
    bool is_verbatim = false;  // See logic/envelope.hpp.
    bool is_alone = false;     // See suspects.hpp.
  };
  // A request on trial that has not been sent yet.
  struct Trial {
    std::shared_ptr<client::Message> message;
    Duration time{};
  };

  [[nodiscard]] std::size_t room() const override;
  void give(std::shared_ptr<client::Message> message) override;
  [[nodiscard]] std::size_t window() const;
  void begin_trial_if_due();
  void send(std::shared_ptr<client::Message> message, bool may_be_alone);

  void on_first_reply(const std::deque<Job>::iterator& place, zmtp::Event event,
                      zmtp::Frames frames);
  Job remove(const std::deque<Job>::iterator& place);
  void fail(const Job& job, client::Verdict::Kind kind, const std::string& error);
  void give_all_back();
  void shut_if_done();

  [[nodiscard]] Instant now() const { return parts_.entry.services.loop.now(); }

  Connection& connection_;
  RequestWorkerParts& parts_;
  const bool is_rep_;

  std::deque<Job> jobs_;  // sent and not answered, the oldest first
  std::optional<Trial> trial_;
  Instant trial_ends_at_;  // Until then, a request on trial gets no company.
  Instant oldest_since_;   // when the first job became that, or the front last refused to read
  std::optional<Instant> active_at_;  // of the last first reply, or else of the first request
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq

// The part of Answers for the polls of readers of messages (core/kv/runs/message_plan.hpp).
#include "core/engine/reads/answers.hpp"

namespace paxledger::engine {

void Answers::answer_messages(const ClientRead& read, const Poll& poll, const Step& step) {
  constexpr std::uint64_t kWorkPerMessagePoll = 50;
  constexpr std::uint64_t kWorkPerRunPage = 30;
  constexpr std::uint64_t kMessageBytesPerWork = 128;
  const kv::StateMachine& store = step.applied.store();
  const kv::RecentMessages& recent = step.applied.recent_messages();
  const auto reply = [&](const SharedBytes& page) {
    backlog_.charge(page.size() / kMessageBytesPerWork, step.now);
    step.reply(read.request, kv::CommandResult{ErrorCode::ok, store.revision(), page});
  };

  kv::MessageQuery query = *poll.messages;
  query.after = kv::number_before(poll.query.from->revision);  // It moves while the poll waits.
  if (last_messages_.height == step.applied.height() && last_messages_.query == query)
    return reply(last_messages_.page);
  if (const auto readable = kv::check_readable(store, query); !readable)
    return step.refuse(read, readable.error().code, readable.error().message);

  kv::MessagePlan plan(std::move(query), store);
  std::uint64_t pages = 0;
  std::uint64_t keys = 0;
  const bool is_planned = kv::plan_from_lists(plan, store, pages) || recent.plan(plan, keys);
  backlog_.charge(kWorkPerMessagePoll + kWorkPerRunPage * pages + keys, step.now);
  if (is_planned && plan.count() == 0 && step.now < poll.waits_until) return watches_.add(read);

  if (is_planned) {
    if (const Result<SharedBytes> page = recent.load(plan)) {
      if (plan.count() > 0) last_messages_ = {plan.query, step.applied.height(), *page};
      return reply(*page);
    }
  }
  if (poll.has_waited && plan.query.after > poll.messages->after) {
    // The client must hear first how far its place has moved.
    return reply(kv::MessagePageWriter().finish({plan.query.after, plan.head.dropped_through}));
  }
  // The node's ClientService takes this refusal as the sign to read the page from disk.
  step.reply(read.request, kv::CommandResult{ErrorCode::pruned, store.revision(), {}},
             "it is not among the recent messages");
}

}  // namespace paxledger::engine

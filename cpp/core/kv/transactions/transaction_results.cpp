#include "core/kv/transactions/transaction_results.hpp"

#include <utility>

namespace paxledger::kv {
namespace {

struct ResultReader {
  ByteReader in;
  Choices choices;
  bool is_page;

  void read_branch(StepResult& transaction) {
    const Branches branches = Branches::of(transaction.step.value);
    transaction.succeeded = choices.empty() || choices.front() != 0;
    if (!choices.empty()) choices.remove_prefix(1);
    ByteReader steps(transaction.succeeded ? branches.then : branches.otherwise);
    while (!steps.empty() && !(is_page && in.empty())) {
      StepResult& result = transaction.results.emplace_back(StepResult{read_step(steps)});
      if (result.step.kind == Step::Kind::transaction) read_branch(result);
      if (!result.step.has_result()) continue;
      result.count = in.number<std::uint64_t>();
      result.more = in.number<std::uint8_t>() != 0;
      result.entries = in.sized();
      ByteReader entries(result.entries);
      while (!entries.empty()) read_entry(entries);
      if (entries.failed()) in.fail();
    }
  }
};

}  // namespace

std::vector<Entry> StepResult::decode_entries() const {
  std::vector<Entry> decoded;
  for (ByteReader in(entries); !in.empty();) decoded.push_back(read_entry(in));
  return decoded;
}

SharedBytes first_entries(const SharedBytes& results) {
  ByteReader in(results.view());
  in.sized();
  in.bytes(sizeof(std::uint64_t) + 1);
  const std::string_view entries = in.sized();
  if (entries.empty()) return {};
  return results.slice(static_cast<std::size_t>(entries.data() - results.view().data()),
                       entries.size());
}

Result<StepResult> decode_results(std::string_view transaction, std::string_view results,
                                  bool is_page) {
  ResultReader reader{ByteReader(results), {}, is_page};
  if (!results.empty()) reader.choices = reader.in.sized();
  StepResult result{{.kind = Step::Kind::transaction, .value = transaction}};
  reader.read_branch(result);
  if (reader.in.failed() || !reader.in.empty()) {
    return Error{ErrorCode::bad_request, "the node gave results that do not fit the transaction"};
  }
  return result;
}

std::string writes_of(std::string_view transaction, Choices choices) {
  std::string writes;
  for_each_step(transaction, choices, [&writes](const Step& step) {
    Step written = step;
    written.previous = false;
    if (step.writes()) append_step(writes, written);
  });
  return writes;
}

}  // namespace paxledger::kv

#include "operations/importer/checked_keys.hpp"

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/transport/request.hpp"
#include "client/transport/spool.hpp"

namespace paxledger::importer {
namespace {

// Keys that wait until the whole file is checked, in bounded memory.
class CheckedKeys {
 public:
  Result<void> add(const ImportedKey& each) {
    // A key has no version yet, so that field carries its line.
    page_.items.push_back({.key = SharedBytes::copy_of(each.key),
                           .value = SharedBytes::copy_of(each.value),
                           .version = each.line});
    page_bytes_ += sizeof(kv::ScanItem) + each.key.size() + each.value.size();
    return page_bytes_ < kBytesPerPage ? Result<void>() : end_page();
  }

  Result<void> drain(const KeySink& sink) {
    RETURN_IF_ERROR(end_page());
    while (!spool_.empty()) {
      ASSIGN_OR_RETURN(page, spool_.pop());
      for (const kv::ScanItem& item : page.items) {
        RETURN_IF_ERROR(
            sink({item.version, std::string(item.key.view()), std::string(item.value.view())}));
      }
    }
    return {};
  }

 private:
  static constexpr std::size_t kBytesPerPage = std::size_t{1} << 20;

  Result<void> end_page() {
    page_bytes_ = 0;
    return spool_.push(std::exchange(page_, {}));
  }

  client::Spool spool_;
  client::Page page_;
  std::size_t page_bytes_ = 0;
};

}  // namespace

Result<void> read_checked_keys(os::InputFile& file, const ImportPlan& plan, ImportFilter& filter,
                               const Observer& observer, const KeySink& sink) {
  CheckedKeys checked;
  const auto take = [&](ImportedKey each) -> Result<void> {
    if (!each.key.empty()) each.key.insert(0, plan.prefix);
    const auto fits = client::check_sizes(each.key, each.value);
    if (!fits) return line_error(each.line, fits.error().message, fits.error().code);
    const auto admitted = filter.admit(each.key, each.value, each.has_lease);
    if (!admitted) return line_error(each.line, admitted.error().message, admitted.error().code);
    if (!*admitted) return {};
    return plan.stream ? sink(std::move(each)) : checked.add(each);
  };
  auto read = read_import_file(file, plan.format, take, observer);
  if (read || plan.stream) filter.warn(observer);
  if (!read) return read;
  return checked.drain(sink);
}

}  // namespace paxledger::importer

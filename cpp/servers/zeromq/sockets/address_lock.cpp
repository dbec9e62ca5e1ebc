#include "servers/zeromq/sockets/address_lock.hpp"

#include <fcntl.h>

#include "core/ledger/sha256.hpp"

namespace paxledger::zeromq {
namespace {

constexpr off_t kServingByte = 0;
constexpr off_t kHandoverByte = 1;

// The name of a port's file leaves out the host, which a restart may change.
std::string lock_file_name(const config::ZeromqAddress& address) {
  const std::string name = address.is_ipc()
                               ? to_hex(ledger::sha256({address.ipc_path}).view().substr(0, 8))
                               : std::to_string(address.tcp.port);
  return "zeromq-" + name + ".lock";
}

void set_lock(const os::Descriptor& file, off_t byte, short type) {
  struct flock lock = {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
  if (file.is_open()) ::fcntl(file.get(), F_OFD_SETLK, &lock);
}

bool is_locked_by_other(const os::Descriptor& file, off_t byte) {
  struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
  return file.is_open() && ::fcntl(file.get(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

}  // namespace

AddressLock::AddressLock(const std::filesystem::path& folder,
                         const config::ZeromqAddress& address) {
  if (folder.empty()) return;
  const std::filesystem::path path = folder / lock_file_name(address);
  file_ = os::Descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  set_lock(file_, kServingByte, F_RDLCK);
}

void AddressLock::begin_handover() {
  if (!std::exchange(is_handing_over_, true)) set_lock(file_, kHandoverByte, F_RDLCK);
}

void AddressLock::end_handover() {
  if (std::exchange(is_handing_over_, false)) set_lock(file_, kHandoverByte, F_UNLCK);
}

bool AddressLock::is_other_serving() const {
  return is_locked_by_other(file_, kServingByte);
}

bool AddressLock::is_other_handing_over() const {
  return is_locked_by_other(file_, kHandoverByte);
}

}  // namespace paxledger::zeromq

// Answers getpid() without a system call, in paxledgerd only.
//
// libzmq calls it several times for each packet, to notice that the process has forked. A node
// never forks. A library cannot know that of its program, so the clients do without this.
#include <sys/syscall.h>
#include <unistd.h>

namespace paxledger::node {

// A sanitizer may call the function before it is ready for instrumented code.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
pid_t replaced_getpid() __asm__("getpid");
pid_t replaced_getpid() {
  static const auto process = static_cast<pid_t>(::syscall(SYS_getpid));
  return process;
}
#endif

}  // namespace paxledger::node

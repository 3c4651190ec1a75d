#include "net/os/fault_guard.hpp"

#include <atomic>
#include <csetjmp>
#include <csignal>
#include <cstdint>
#include <cstring>

namespace ouro::net {
namespace {

// Where the copy of this thread goes on after a fault; null while there is none.
thread_local sigjmp_buf* volatile resume = nullptr;
struct sigaction earlier_action;

void on_fault(int signal, siginfo_t*, void*) {
  if (sigjmp_buf* const target = resume; target != nullptr) siglongjmp(*target, 1);
  // Not ours: the access is tried again and meets who was there before.
  ::sigaction(signal, &earlier_action, nullptr);
}

bool handle_faults() {
  struct sigaction action {};
  action.sa_sigaction = on_fault;
  // Not deferred: the signal is not blocked after the jump, so its mask need not be restored.
  action.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK;
  return ::sigaction(SIGBUS, &action, &earlier_action) == 0;
}

}  // namespace

bool copy_to_mapping(char* to, const char* from, std::size_t size) noexcept {
  static const bool handled = handle_faults();
  if (!handled) return false;
  sigjmp_buf here;
  if (sigsetjmp(here, 0) != 0) {
    resume = nullptr;
    return false;
  }
  resume = &here;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  std::memcpy(to, from, size);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  resume = nullptr;
  return true;
}

}  // namespace ouro::net

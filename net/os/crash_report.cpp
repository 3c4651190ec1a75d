#include "net/os/crash_report.hpp"

#include "net/os/journal.hpp"

#include <link.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

namespace ouro::net {
namespace {

constexpr std::array<std::pair<int, std::string_view>, 5> fatal_signals{{{SIGSEGV, "SIGSEGV"},
                                                                         {SIGBUS, "SIGBUS"},
                                                                         {SIGILL, "SIGILL"},
                                                                         {SIGFPE, "SIGFPE"},
                                                                         {SIGABRT, "SIGABRT"}}};
constexpr std::size_t crash_frames_max = 64;
constexpr unsigned crash_report_seconds_max = 3;

/// Text that a signal handler can build, because it allocates nothing. What does not fit is cut.
class FixedText {
 public:
  void append(std::string_view text) {
    size_ += text.copy(bytes_.data() + size_, bytes_.size() - size_);
  }
  void append_hex(std::uintptr_t number) {
    std::array<char, 2 * sizeof number> digits{};
    append({digits.data(), std::to_chars(digits.begin(), digits.end(), number, 16).ptr});
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 2048> bytes_{};
  std::size_t size_ = 0;
};

/// What the handler needs, and cannot look up safely. Constant after report_crashes().
struct CrashContext {
  std::uintptr_t program_begin = 0, program_size = 0;
  FixedText build_id;
  std::string_view priority;
} crash_context;

std::atomic<bool> crash_as_json{false};

void read_build_id(std::string_view notes) {
  const auto padded = [](std::size_t size) { return (size + 3) / 4 * 4; };
  for (ElfW(Nhdr) note{}; notes.size() >= sizeof note;) {
    std::memcpy(&note, notes.data(), sizeof note);
    notes.remove_prefix(std::min(notes.size(), sizeof note + padded(note.n_namesz)));
    if (note.n_type == NT_GNU_BUILD_ID)
      for (const unsigned char byte : notes.substr(0, note.n_descsz)) {
        crash_context.build_id.append_hex(byte >> 4U);
        crash_context.build_id.append_hex(byte & 15U);
      }
    notes.remove_prefix(std::min(notes.size(), padded(note.n_descsz)));
  }
}

/// For dl_iterate_phdr(), whose first object is the program.
int read_program_headers(dl_phdr_info* program, std::size_t, void*) {
  crash_context.program_begin = program->dlpi_addr;
  for (std::size_t i = 0; i < program->dlpi_phnum; ++i) {
    const ElfW(Phdr)& segment = program->dlpi_phdr[i];
    if (segment.p_type == PT_LOAD) crash_context.program_size = segment.p_vaddr + segment.p_memsz;
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as integers.
    const auto* const notes = reinterpret_cast<const char*>(program->dlpi_addr + segment.p_vaddr);
    read_build_id({notes, segment.p_memsz});
  }
  return 1;
}

struct CrashTrace {
  int signal = 0;
  FixedText text;
  std::size_t frames = 0;
};

/// Set once this thread has crashed. The unwinder crashes again on a corrupt stack.
thread_local CrashTrace* volatile crash_trace = nullptr;

_Unwind_Reason_Code append_frame(_Unwind_Context* frame, void* argument) {
  CrashTrace& trace = *static_cast<CrashTrace*>(argument);
  int is_interrupted = 0;
  const std::uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
  // A return address may be the first byte of the next function.
  const std::uintptr_t offset =
      address - crash_context.program_begin - (is_interrupted != 0 ? 0 : 1);
  trace.text.append(trace.frames == 0 ? "0x" : " 0x");
  trace.text.append_hex(offset < crash_context.program_size ? offset : 0);
  return ++trace.frames < crash_frames_max ? _URC_NO_REASON : _URC_END_OF_STACK;
}

void write_crash_line(std::string_view signal, std::string_view trace) {
  const bool json = crash_as_json.load();
  FixedText line;
  line.append(crash_context.priority);
  line.append(json ? R"({"level":"critical")" : "level=critical");
  const auto field = [&line, json](std::string_view name, std::string_view value) {
    line.append(json ? ",\"" : " ");
    line.append(name);
    line.append(json ? "\":\"" : "=\"");
    line.append(value);
    line.append("\"");
  };
  field("msg", "process crashed");
  field("signal", signal);
  field("build_id", crash_context.build_id.view());
  field("trace", trace);
  line.append(json ? "}\n" : "\n");
  // There is no other place to report a failure to.
  [[maybe_unused]] const ssize_t written =
      ::write(STDERR_FILENO, line.view().data(), line.view().size());
}

/// After a call through a bad pointer, moves the context back into the caller, because the unwinder
/// cannot pass an address that has no code.
void undo_bad_call([[maybe_unused]] std::uintptr_t fault, [[maybe_unused]] mcontext_t& registers) {
#if defined(__x86_64__)
  greg_t& counter = registers.gregs[REG_RIP];
  if (static_cast<std::uintptr_t>(counter) != fault) return;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): registers are integers.
  counter = *reinterpret_cast<const greg_t*>(registers.gregs[REG_RSP]) - 1;
  registers.gregs[REG_RSP] += greg_t{sizeof counter};
#elif defined(__aarch64__)
  if (registers.pc == fault) registers.pc = registers.regs[30] - 1;  // the link register
#endif
}

[[noreturn]] void end_with_report(const CrashTrace& trace) {
  for (const auto& [number, name] : fatal_signals) static_cast<void>(std::signal(number, SIG_DFL));
  for (const auto& [number, name] : fatal_signals)
    if (number == trace.signal) write_crash_line(name, trace.text.view());
  static_cast<void>(std::raise(trace.signal));
  ::_exit(128 + trace.signal);  // the first process of a container ignores its own signals
}

void on_fatal_signal(int number, siginfo_t* cause, void* context) {
  if (crash_trace != nullptr) end_with_report(*crash_trace);
  ::alarm(crash_report_seconds_max);  // ends the process if the reader of the line has stalled
  CrashTrace trace;
  trace.signal = number;
  crash_trace = &trace;
  if (number == SIGSEGV)
    undo_bad_call(reinterpret_cast<std::uintptr_t>(cause->si_addr),
                  static_cast<ucontext_t*>(context)->uc_mcontext);
  _Unwind_Backtrace(append_frame, &trace);
  end_with_report(trace);
}

}  // namespace

void report_crashes() {
  ::dl_iterate_phdr(read_program_headers, nullptr);
  crash_context.priority = journal_prefix(JournalPriority::critical);
  static const SignalStack main_stack;
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK;
  for (const auto& [number, name] : fatal_signals)
    if (struct sigaction earlier{};
        ::sigaction(number, nullptr, &earlier) == 0 && earlier.sa_handler == SIG_DFL)
      ::sigaction(number, &action, nullptr);
}

void report_crashes_as_json(bool json) { crash_as_json = json; }

SignalStack::SignalStack() {
  constexpr std::size_t stack_bytes = std::size_t{64} << 10;
  stack_t stack{};
  if (::sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
  memory_ = std::make_unique_for_overwrite<char[]>(stack_bytes);
  stack.ss_sp = memory_.get();
  stack.ss_size = stack_bytes;
  stack.ss_flags = 0;
  if (::sigaltstack(&stack, nullptr) != 0) memory_.reset();  // other crashes are still reported
}

SignalStack::~SignalStack() {
  stack_t none{};
  none.ss_flags = SS_DISABLE;
  if (memory_) ::sigaltstack(&none, nullptr);
}

}  // namespace ouro::net

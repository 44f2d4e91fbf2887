#include "process/child.h"

#include <algorithm>
#include <csignal>
#include <fstream>
#include <system_error>

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/check.h"

namespace strom::process {
namespace {

constexpr int kLowPriorityNice = 10;
constexpr int kStandardStreams = 3;

Error system_failure(int code) {
  return {ErrorCode::kUnknownServerError, std::generic_category().message(code)};
}

// Returns a descriptor above the standard streams, so that setting up one stream cannot overwrite the source
// of another when this process runs with a standard stream closed.
Result<Descriptor> duplicate(int fd) {
  Descriptor copy(fd < 0 ? -1 : ::fcntl(fd, F_DUPFD_CLOEXEC, kStandardStreams));
  if (copy.get() < 0) return system_failure(errno);
  return copy;
}

// Returns the child's end of standard stream `number`, and sets `ours` if this process has an end.
Result<Descriptor> open_stream(const ChildOptions& options, int number, Descriptor& ours) {
  const bool is_input = number == STDIN_FILENO;
  switch (is_input ? options.input : number == STDOUT_FILENO ? options.output : options.errors) {
    case Stream::kNull:
      return duplicate(Descriptor(::open("/dev/null", O_RDWR | O_CLOEXEC)).get());
    case Stream::kLogFile:
      return duplicate(
          Descriptor(::open(options.log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644))
              .get());
    case Stream::kParentErrors:
      return duplicate(STDERR_FILENO);
    case Stream::kMemoryFile: {
      ours.reset(::memfd_create("strom-child", MFD_CLOEXEC));
      if (ours.get() < 0) return system_failure(errno);
      const std::string_view text = is_input ? options.input_text : std::string_view();
      const ssize_t written = ::pwrite(ours.get(), text.data(), text.size(), 0);
      if (written != std::ssize(text)) return system_failure(written < 0 ? errno : ENOSPC);
      return duplicate(ours.get());
    }
    case Stream::kPipe:
      break;
  }
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure(errno);
  ours.reset(ends[is_input ? 1 : 0]);
  ::fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  return duplicate(Descriptor(ends[is_input ? 0 : 1]).get());
}

Result<pid_t> spawn(ChildOptions& options, const std::array<Descriptor, kStandardStreams>& streams) {
  std::vector<char*> argv(options.command.size() + 1);
  std::ranges::transform(options.command, argv.begin(), [](std::string& word) { return word.data(); });
  const bool passes = options.passed_descriptor >= 0;
  Descriptor passed;
  if (passes) passed = STROM_TRY(duplicate(options.passed_descriptor));
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (int number = 0; number < kStandardStreams; ++number)
    posix_spawn_file_actions_adddup2(&actions, streams[number].get(), number);
  if (passes) posix_spawn_file_actions_adddup2(&actions, passed.get(), kPassedDescriptor);
  // Sockets and the files of libraries may lack close-on-exec.
  posix_spawn_file_actions_addclosefrom_np(&actions, passes ? kPassedDescriptor + 1 : kStandardStreams);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  int flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
  if (options.group == Group::kOwn) flags |= POSIX_SPAWN_SETPGROUP;
  if (options.group == Group::kNewSession) flags |= POSIX_SPAWN_SETSID;
  posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
  pid_t pid = -1;
  const char* file = options.executable.empty() ? argv[0] : options.executable.c_str();
  const int failure = ::posix_spawnp(&pid, file, &actions, &attributes, argv.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (failure != 0) return system_failure(failure);
  return pid;
}

// Failures are ignored: the child does its work at the parent's priority too.
void lower_priority(pid_t pid, const ChildOptions& options) {
  if (options.low_priority && ::getpriority(PRIO_PROCESS, 0) < kLowPriorityNice)
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(pid), kLowPriorityNice);
  if (!options.oom_score) return;
  // Kubernetes gives a container a score of up to 1000, which the child inherits and must not fall below.
  int inherited = 0;
  std::ifstream("/proc/self/oom_score_adj") >> inherited;
  const Descriptor file(::open(fmt::format("/proc/{}/oom_score_adj", pid).c_str(), O_WRONLY | O_CLOEXEC));
  const std::string score = std::to_string(std::min(*options.oom_score + std::max(inherited, 0), 1000));
  [[maybe_unused]] const ssize_t written = ::write(file.get(), score.data(), score.size());
}

// Returns nullopt while the child runs. The child is not reaped.
std::optional<Exit> exit_of(pid_t pid, int flags) {
  siginfo_t info{};
  while (::waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOWAIT | flags) != 0) {
    STROM_CHECK(errno == EINTR, "child process {} was reaped elsewhere", pid);
  }
  if (info.si_pid == 0) return std::nullopt;
  return Exit{.signaled = info.si_code != CLD_EXITED, .number = info.si_status};
}

}  // namespace

std::string Exit::to_string() const { return fmt::format("{} {}", signaled ? "signal" : "status", number); }

Result<std::unique_ptr<Child>> Child::start(ChildOptions options) {
  STROM_CHECK(!options.command.empty(), "a child process needs a command");
  // If this process inherited an ignored SIGCHLD, the kernel would reap the child and discard its status.
  std::signal(SIGCHLD, SIG_DFL);
  std::unique_ptr<Child> child(new Child());
  std::array<Descriptor, kStandardStreams> theirs;
  for (int number = 0; number < kStandardStreams; ++number)
    theirs[number] = STROM_TRY(open_stream(options, number, child->streams_[number]));
  child->pid_ = STROM_TRY(spawn(options, theirs));
  child->leads_group_ = options.group != Group::kParent;
  lower_priority(child->pid_, options);
  child->pidfd_.reset(static_cast<int>(::syscall(SYS_pidfd_open, child->pid_, 0)));
  return child;
}

Child::~Child() {
  if (pid_ < 0 || released_) return;
  kill();
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

bool Child::running() const { return !exit_of(pid_, WNOHANG); }

Exit Child::wait() const { return *exit_of(pid_, 0); }

void Child::kill() const { ::kill(leads_group_ ? -pid_ : pid_, SIGKILL); }

size_t memory_file_size(const Descriptor& file) {
  struct stat status{};
  return ::fstat(file.get(), &status) == 0 ? static_cast<size_t>(status.st_size) : 0;
}

std::string read_memory_file(const Descriptor& file, size_t offset, size_t max_bytes) {
  const size_t size = memory_file_size(file);
  std::string text(std::min(size - std::min(offset, size), max_bytes), '\0');
  const ssize_t count = ::pread(file.get(), text.data(), text.size(), static_cast<off_t>(offset));
  text.resize(static_cast<size_t>(std::max<ssize_t>(count, 0)));
  return text;
}

}  // namespace strom::process

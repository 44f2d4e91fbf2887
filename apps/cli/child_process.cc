#include "cli/child_process.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <fstream>
#include <system_error>

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace strom::app {

void Descriptor::reset(int fd) {
  if (fd_ >= 0) ::close(fd_);
  fd_ = fd;
}

namespace {

using ChildClock = std::chrono::steady_clock;

constexpr size_t kMaxChildLine = size_t{16} << 10;
constexpr int kBackgroundNice = 10;
constexpr int kBackgroundOomScore = 500;
constexpr auto kChildGrace = std::chrono::seconds(2);
// A grandchild may hold the pipes open, so their end does not always announce the exit.
constexpr int kChildPollMs = 500;

Error spawn_error(const ChildSpec& spec, int code) {
  return make_error(ErrorCode::kLakeStorageNotConfigured, "failed to run {}: {}", spec.command.front(),
                    std::generic_category().message(code));
}

class RunningChild {
 public:
  explicit RunningChild(const ChildSpec& spec) : spec_(spec), unsent_(spec.input) {}
  Status spawn();
  ChildOutcome wait();
  // Errors of ResidentChild::ask(), without a message.
  Result<std::string> ask(std::string_view request, std::chrono::milliseconds timeout);
  ChildOutcome kill();

 private:
  bool has_exited() const;
  void exchange(int timeout_ms);
  // Returns whether there was anything.
  bool read_some(Descriptor& pipe, std::string& text) const;
  void take_error_lines(bool last);

  const ChildSpec& spec_;
  std::string_view unsent_;
  pid_t pid_ = -1;
  std::array<Descriptor, 3> pipes_;  // this process's ends of stdin, stdout and stderr
  std::string errors_;               // an incomplete line
  std::optional<ChildClock::time_point> kill_at_;
  bool stopping_ = false;
  ChildOutcome outcome_;
};

Status RunningChild::spawn() {
  std::array<Descriptor, 3> theirs;
  for (size_t fd = 0; fd < pipes_.size(); ++fd) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return spawn_error(spec_, errno);
    pipes_[fd].reset(ends[fd == 0 ? 1 : 0]);
    theirs[fd].reset(ends[fd == 0 ? 0 : 1]);
    ::fcntl(pipes_[fd].get(), F_SETFL, O_NONBLOCK);
  }
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (size_t fd = 0; fd < theirs.size(); ++fd)
    posix_spawn_file_actions_adddup2(&actions, theirs[fd].get(), static_cast<int>(fd));
  posix_spawn_file_actions_addclosefrom_np(&actions, static_cast<int>(theirs.size()));
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  std::vector<std::string> words = spec_.command;
  std::vector<char*> argv(words.size() + 1);
  std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
  // On Linux the priority belongs to the thread, and the child inherits it.
  if (spec_.background && ::getpriority(PRIO_PROCESS, 0) < kBackgroundNice)
    ::setpriority(PRIO_PROCESS, 0, kBackgroundNice);
  const int failure = ::posix_spawn(&pid_, argv[0], &actions, &attributes, argv.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (failure != 0) return spawn_error(spec_, failure);
  if (spec_.background) std::ofstream(fmt::format("/proc/{}/oom_score_adj", pid_)) << kBackgroundOomScore;
  if (spec_.timeout) kill_at_ = ChildClock::now() + *spec_.timeout;
  return {};
}

// Leaves the child a zombie, so that its ID still names its process group.
bool RunningChild::has_exited() const {
  siginfo_t info{};
  return ::waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
         info.si_pid != 0;
}

bool RunningChild::read_some(Descriptor& pipe, std::string& text) const {
  if (pipe.get() < 0) return false;
  std::array<char, 65536> buffer{};  // all that a pipe holds
  const ssize_t size = ::read(pipe.get(), buffer.data(), buffer.size());
  if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) pipe.reset();
  if (size > 0 && text.size() < spec_.max_output) text.append(buffer.data(), static_cast<size_t>(size));
  return size > 0;
}

void RunningChild::take_error_lines(bool last) {
  while (!errors_.empty()) {
    const size_t end = std::min(errors_.find('\n'), kMaxChildLine);
    if (end >= errors_.size() && !last) return;
    if (end > 0) {
      outcome_.last_error_line = errors_.substr(0, end);
      if (spec_.on_error_line) spec_.on_error_line(outcome_.last_error_line);
    }
    errors_.erase(0, end < errors_.size() && errors_[end] == '\n' ? end + 1 : end);
  }
}

void RunningChild::exchange(int timeout_ms) {
  if (unsent_.empty() && !spec_.keep_input_open) pipes_[0].reset();
  std::array<pollfd, 4> polled{{{unsent_.empty() ? -1 : pipes_[0].get(), POLLOUT, 0},
                                {pipes_[1].get(), POLLIN, 0},
                                {pipes_[2].get(), POLLIN, 0},
                                {stopping_ ? -1 : spec_.stop_fd, POLLIN, 0}}};
  if (::poll(polled.data(), polled.size(), timeout_ms) <= 0) return;
  if (polled[0].revents != 0) {
    const ssize_t sent = ::write(pipes_[0].get(), unsent_.data(), unsent_.size());
    if (sent >= 0) unsent_.remove_prefix(static_cast<size_t>(sent));
    if (sent < 0 && errno != EAGAIN && errno != EINTR) unsent_ = {};
  }
  if (polled[1].revents != 0) read_some(pipes_[1], outcome_.output);
  if (polled[2].revents != 0 && read_some(pipes_[2], errors_)) take_error_lines(false);
  if (polled[3].revents != 0) {
    stopping_ = true;
    pipes_[0].reset();
    kill_at_ = ChildClock::now() + (spec_.keep_input_open ? kChildGrace : std::chrono::seconds(0));
  }
}

ChildOutcome RunningChild::wait() {
  while (!has_exited()) {
    int64_t wait_ms = pipes_[1].get() < 0 && pipes_[2].get() < 0 ? 2 : kChildPollMs;
    if (kill_at_) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(*kill_at_ - ChildClock::now()).count();
      outcome_.timed_out = left <= 0;
      if (outcome_.timed_out) break;
      wait_ms = std::min<int64_t>(wait_ms, left);
    }
    exchange(static_cast<int>(wait_ms));
  }
  ::kill(-pid_, SIGKILL);
  int status = 0;
  while (::waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  read_some(pipes_[1], outcome_.output);
  read_some(pipes_[2], errors_);
  take_error_lines(true);
  outcome_.exit = WIFSIGNALED(status) ? fmt::format("signal {}", WTERMSIG(status))
                                      : fmt::format("status {}", WEXITSTATUS(status));
  return std::move(outcome_);
}

Result<std::string> RunningChild::ask(std::string_view request, std::chrono::milliseconds timeout) {
  const ChildClock::time_point until = ChildClock::now() + timeout;
  unsent_ = request;
  while (!outcome_.output.ends_with('\n')) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - ChildClock::now()).count();
    if (left <= 0) return Error{ErrorCode::kRequestTimeOut, {}};
    if (outcome_.output.size() >= spec_.max_output) return Error{ErrorCode::kRecordTooLarge, {}};
    if (stopping_ || pipes_[1].get() < 0) return Error{ErrorCode::kNetwork, {}};
    exchange(static_cast<int>(std::min<int64_t>(left, kChildPollMs)));
  }
  unsent_ = {};
  return std::exchange(outcome_.output, {});
}

ChildOutcome RunningChild::kill() {
  kill_at_ = ChildClock::now();
  return wait();
}

}  // namespace

struct ResidentChild::Process {
  explicit Process(ChildSpec given) : spec(std::move(given)), child(spec) {}
  const ChildSpec spec;
  RunningChild child;
};

ResidentChild::ResidentChild(std::unique_ptr<Process> process) : process_(std::move(process)) {}

ResidentChild::~ResidentChild() {
  if (process_ != nullptr) process_->child.kill();
}

Result<std::unique_ptr<ResidentChild>> ResidentChild::start(ChildSpec spec) {
  spec.keep_input_open = true;
  auto process = std::make_unique<Process>(std::move(spec));
  STROM_TRY(process->child.spawn());
  return std::unique_ptr<ResidentChild>(new ResidentChild(std::move(process)));
}

Result<std::string> ResidentChild::ask(std::string_view request, std::chrono::milliseconds timeout) {
  Result<std::string> response = process_->child.ask(request, timeout);
  if (response.ok()) return response;
  const ChildOutcome outcome = std::exchange(process_, nullptr)->child.kill();
  return make_error(response.code(), "ended with {}{}{:.1000}", outcome.exit,
                    outcome.last_error_line.empty() ? "" : ": ", outcome.last_error_line);
}

Result<ChildOutcome> run_child(const ChildSpec& spec) {
  RunningChild child(spec);
  STROM_TRY(child.spawn());
  return child.wait();
}

}  // namespace strom::app

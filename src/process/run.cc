#include "process/run.h"

#include <algorithm>
#include <array>

#include <poll.h>

#include "process/child.h"

namespace strom::process {
namespace {

using ChildClock = std::chrono::steady_clock;

constexpr size_t kMaxChildLine = size_t{16} << 10;
// The OOM killer takes a query first, then one of these children, and the server last.
constexpr int kChildOomScore = 500;
constexpr auto kChildGrace = std::chrono::seconds(2);
// Without a pidfd, only this interval reveals the exit of a child whose pipes a grandchild holds open.
constexpr int kChildPollMs = 500;

class RunningChild {
 public:
  explicit RunningChild(const ChildSpec& spec) : spec_(spec), unsent_(spec.input) {}
  Status spawn();
  ChildOutcome wait();
  // Errors of ResidentChild::ask(), without a message.
  Result<std::string> ask(std::string_view request, std::chrono::milliseconds timeout);
  ChildOutcome kill();

 private:
  void exchange(int timeout_ms);
  // Returns whether there was anything.
  bool read_some(Descriptor& pipe, std::string& text) const;
  void take_error_lines(bool last);

  const ChildSpec& spec_;
  std::string_view unsent_;
  std::unique_ptr<Child> child_;
  std::string errors_;  // an incomplete line
  std::optional<ChildClock::time_point> kill_at_;
  bool stopping_ = false;
  ChildOutcome outcome_;
};

Status RunningChild::spawn() {
  auto started = Child::start({.command = spec_.command,
                               .input = Stream::kPipe,
                               .output = Stream::kPipe,
                               .errors = Stream::kPipe,
                               .group = Group::kOwn,
                               .low_priority = spec_.background,
                               .oom_score = kChildOomScore});
  if (!started.ok()) {
    return make_error(ErrorCode::kLakeStorageNotConfigured, "failed to run {}: {}", spec_.command.front(),
                      started.error().message);
  }
  child_ = std::move(*started);
  if (spec_.timeout) kill_at_ = ChildClock::now() + *spec_.timeout;
  return {};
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
  if (unsent_.empty() && !spec_.keep_input_open) child_->input().reset();
  std::array<pollfd, 5> polled{{{unsent_.empty() ? -1 : child_->input().get(), POLLOUT, 0},
                                {child_->output().get(), POLLIN, 0},
                                {child_->errors().get(), POLLIN, 0},
                                {stopping_ ? -1 : spec_.stop_fd, POLLIN, 0},
                                {child_->exit_descriptor(), POLLIN, 0}}};
  if (::poll(polled.data(), polled.size(), timeout_ms) <= 0) return;
  if (polled[0].revents != 0) {
    const ssize_t sent = ::write(child_->input().get(), unsent_.data(), unsent_.size());
    if (sent >= 0) unsent_.remove_prefix(static_cast<size_t>(sent));
    if (sent < 0 && errno != EAGAIN && errno != EINTR) unsent_ = {};
  }
  if (polled[1].revents != 0) read_some(child_->output(), outcome_.output);
  if (polled[2].revents != 0 && read_some(child_->errors(), errors_)) take_error_lines(false);
  if (polled[3].revents != 0) {
    stopping_ = true;
    child_->input().reset();
    kill_at_ = ChildClock::now() + (spec_.keep_input_open ? kChildGrace : std::chrono::seconds(0));
  }
}

ChildOutcome RunningChild::wait() {
  while (child_->running()) {
    int64_t wait_ms = child_->output().get() < 0 && child_->errors().get() < 0 ? 2 : kChildPollMs;
    if (kill_at_) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(*kill_at_ - ChildClock::now()).count();
      outcome_.timed_out = left <= 0;
      if (outcome_.timed_out) break;
      wait_ms = std::min<int64_t>(wait_ms, left);
    }
    exchange(static_cast<int>(wait_ms));
  }
  child_->kill();
  outcome_.exit = child_->wait().to_string();
  read_some(child_->output(), outcome_.output);
  read_some(child_->errors(), errors_);
  take_error_lines(true);
  return std::move(outcome_);
}

Result<std::string> RunningChild::ask(std::string_view request, std::chrono::milliseconds timeout) {
  const ChildClock::time_point until = ChildClock::now() + timeout;
  unsent_ = request;
  while (!outcome_.output.ends_with('\n')) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - ChildClock::now()).count();
    if (left <= 0) return Error{ErrorCode::kRequestTimeOut, {}};
    if (outcome_.output.size() >= spec_.max_output) return Error{ErrorCode::kRecordTooLarge, {}};
    if (stopping_ || child_->output().get() < 0) return Error{ErrorCode::kNetwork, {}};
    const bool exited = !child_->running();
    const size_t received = outcome_.output.size();
    exchange(static_cast<int>(std::min<int64_t>(left, kChildPollMs)));
    if (exited && outcome_.output.size() == received) return Error{ErrorCode::kNetwork, {}};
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
  return reword(response.error(), "ended with {}{}{:.1000}", outcome.exit,
                outcome.last_error_line.empty() ? "" : ": ", outcome.last_error_line);
}

Result<ChildOutcome> run_child(const ChildSpec& spec) {
  RunningChild child(spec);
  STROM_TRY(child.spawn());
  return child.wait();
}

}  // namespace strom::process

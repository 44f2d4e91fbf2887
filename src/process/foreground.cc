#include "process/foreground.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstring>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace strom::process {

namespace {

std::atomic<pid_t> foreground_pid = 0;
std::atomic<bool> foreground_stopped = false;

void forward_to_foreground(int number) {
  foreground_stopped = true;
  if (const pid_t pid = foreground_pid; pid > 0) ::kill(pid, number);
}

}  // namespace

Result<ForegroundExit> run_in_foreground(std::vector<std::string> command) {
  std::vector<char*> words(command.size() + 1);
  std::ranges::transform(command, words.begin(), [](std::string& word) { return word.data(); });
  const auto failure = [&command] {
    return make_error(ErrorCode::kInvalidConfig, "failed to run {}: {}", command[0], std::strerror(errno));
  };
  if (::access(words[0], X_OK) != 0) return failure();
  std::signal(SIGCHLD, SIG_DFL);
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  if (child < 0) return failure();
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() == parent) ::execv(words[0], words.data());
    ::_exit(127);
  }
  foreground_pid = child;
  for (const int number : {SIGTERM, SIGINT, SIGQUIT}) std::signal(number, forward_to_foreground);
  // Under nohup, both processes must keep ignoring the signal.
  if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN) std::signal(SIGHUP, forward_to_foreground);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return failure();
  }
  foreground_pid = 0;
  return ForegroundExit{.status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status),
                        .stopped = foreground_stopped};
}

}  // namespace strom::process

// Passwords from the terminal and from files; declared in login.h.
#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "cli/login/login.h"
#include "process/descriptor.h"

namespace strom::app {
namespace {

constexpr size_t kMaxPasswordBytes = 4096;

// Byte by byte, so that the rest of a pipe is left to its next reader. Ends early when `interrupt` is
// readable.
Result<std::string> read_password_line(int input, int interrupt) {
  std::string line;
  while (line.size() <= kMaxPasswordBytes) {
    pollfd watched[] = {{input, POLLIN, 0}, {interrupt, POLLIN, 0}};
    if (::poll(watched, 2, -1) < 0 && errno == EINTR) continue;
    if (watched[1].revents != 0) return make_error(ErrorCode::kInvalidConfig, "interrupted");
    char next = 0;
    const ssize_t count = ::read(input, &next, 1);
    if (count < 0) return make_error(ErrorCode::kInvalidConfig, "{}", std::strerror(errno));
    if (count == 1 && next != '\n') {
      line += next;
      continue;
    }
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty()) return make_error(ErrorCode::kInvalidConfig, "the password is empty");
    return line;
  }
  return make_error(ErrorCode::kInvalidConfig, "the password exceeds the limit of {} bytes",
                    kMaxPasswordBytes);
}

}  // namespace

Result<std::string> read_password_file(const std::string& path) {
  const process::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  auto line = file.get() >= 0 ? read_password_line(file.get(), -1)
                              : make_error(ErrorCode::kInvalidConfig, "{}", std::strerror(errno));
  if (line.ok()) return line;
  return in_context(line.error(), "failed to read the password file {}", path);
}

// The controlling terminal, since standard input may carry rows.
Result<std::string> prompt_password(std::string_view prompt) {
  const process::Descriptor terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY));
  termios normal{};
  if (terminal.get() < 0 || ::tcgetpgrp(terminal.get()) != ::getpgrp() ||
      ::tcgetattr(terminal.get(), &normal) != 0)
    return make_error(ErrorCode::kInvalidConfig, "there is no terminal to ask on");
  // A signal stays pending until the echo is back on.
  sigset_t signals;
  sigset_t previous;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP}) sigaddset(&signals, number);
  ::pthread_sigmask(SIG_BLOCK, &signals, &previous);
  const process::Descriptor interrupt(::signalfd(-1, &signals, SFD_CLOEXEC));
  termios silent = normal;
  silent.c_lflag = (silent.c_lflag & ~static_cast<tcflag_t>(ECHO)) | ECHONL;
  ::tcsetattr(terminal.get(), TCSAFLUSH, &silent);
  auto line = ::write(terminal.get(), prompt.data(), prompt.size()) >= 0
                  ? read_password_line(terminal.get(), interrupt.get())
                  : make_error(ErrorCode::kInvalidConfig, "{}", std::strerror(errno));
  ::tcsetattr(terminal.get(), TCSANOW, &normal);
  ::pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  return line;
}

}  // namespace strom::app

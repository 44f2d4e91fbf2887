#include "statement_progress.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <unistd.h>

#include "terminal_signals.h"
#include "terminal_text.h"

namespace strom::app {

namespace {

constexpr auto kProgressDelay = std::chrono::milliseconds(500);
constexpr auto kProgressInterval = std::chrono::milliseconds(100);
constexpr int kProgressBarWidth = 30;

std::string progress_line(std::optional<double> done, double seconds) {
  if (TerminalSignals::pending(SIGINT)) return fmt::format("Cancelling, {:.1f} s", seconds);
  std::string line = fmt::format("Running, {:.1f} s", seconds);
  if (!done) return line;
  const double part = std::clamp(*done, 0.0, 1.0);
  line += fmt::format(" {:3}% ", static_cast<int>(part * 100));
  for (int i = 1; i <= kProgressBarWidth; ++i) line += i <= part * kProgressBarWidth ? "█" : "░";
  return line;
}

// A background job must not draw over what the user is typing.
bool is_foreground_job() {
  const pid_t foreground = ::tcgetpgrp(STDERR_FILENO);
  return foreground < 0 || foreground == ::getpgrp();
}

}  // namespace

StatementProgress::StatementProgress(sql::SqlEngine& engine) : engine_(engine) {
  if (::isatty(STDERR_FILENO) == 1)
    thread_.emplace(1, "sql-progress").submit([this] { draw_until_stopped(); });
}

void StatementProgress::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  changed_.notify_one();
  thread_.reset();
}

void StatementProgress::draw_until_stopped() {
  const auto begin = std::chrono::steady_clock::now();
  bool visible = false;
  std::unique_lock lock(mutex_);
  while (!changed_.wait_for(lock, kProgressInterval, [this] { return stopped_; })) {
    // The engine forgets an interrupt that arrives just before a statement starts.
    if (TerminalSignals::pending(SIGINT)) engine_.interrupt();
    const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
    if (elapsed < kProgressDelay || !is_capable_terminal(STDERR_FILENO) || !is_foreground_job()) continue;
    const size_t width = std::max<size_t>(terminal_size(STDERR_FILENO).columns, 2) - 1;
    const std::string line = fit_text(progress_line(engine_.progress(), elapsed.count()), width);
    // The cursor returns to the first column, so that a warning overwrites the line.
    std::fputs(fmt::format("\r{}\x1b[K\r", line).c_str(), stderr);
    visible = true;
  }
  if (visible) std::fputs("\r\x1b[K", stderr);
}

}  // namespace strom::app

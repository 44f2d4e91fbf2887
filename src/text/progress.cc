#include "text/progress.h"

#include <algorithm>
#include <cstdio>

#include <fmt/format.h>
#include <unistd.h>

namespace strom::text {

namespace {

constexpr auto kPause = std::chrono::milliseconds(250);
constexpr uint64_t kCountShownAtOnce = 50'000;

}  // namespace

Progress::Progress(std::string what, std::string_view unit)
    : what_(fmt::format("{} {}", unit, what)), on_terminal_(::isatty(STDERR_FILENO) == 1) {}

Progress::~Progress() { clear(); }

void Progress::show(uint64_t count, std::optional<double> done) {
  const Clock::time_point now = Clock::now();
  const bool first_of_many = shown_ == begin_ && count >= kCountShownAtOnce && done.has_value();
  if (!on_terminal_ || (now - shown_ < kPause && !first_of_many)) return;
  shown_ = now;
  const double seconds = std::chrono::duration<double>(now - begin_).count();
  std::string line = fmt::format("{} {}, {:.0f}/s", count, what_, static_cast<double>(count) / seconds);
  if (done) line += fmt::format(", {:.0f} %", std::clamp(*done, 0.0, 1.0) * 100);
  fmt::print(stderr, "\r\x1b[K{}", line);
  visible_ = true;
}

void Progress::clear() {
  if (visible_) fmt::print(stderr, "\r\x1b[K");
  visible_ = false;
}

}  // namespace strom::text

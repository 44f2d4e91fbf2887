// Progress: one line on the terminal that says how far a long command is. Nothing when standard error is no
// terminal.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strom::text {

class Progress {
 public:
  // "12000 rows written, 40000/s"
  explicit Progress(std::string what, std::string_view unit = "rows");
  ~Progress();

  // `done`: a part of 1, when it is known.
  void show(uint64_t count, std::optional<double> done);
  // Takes the line away, before something else is printed.
  void clear();

 private:
  using Clock = std::chrono::steady_clock;
  const std::string what_;
  const bool on_terminal_;
  const Clock::time_point begin_ = Clock::now();
  Clock::time_point shown_ = begin_;
  bool visible_ = false;
};

}  // namespace strom::text

// Figures: what a load of `strom bench` has measured, as a line for people or a JSON object.
//     auto figures = STROM_TRY(Figures::begin(arguments.processes));
//     ...                                   // the load
//     STROM_TRY(figures.end());
//     figures.add_volume(rows, bytes);
//     return figures.print(arguments.output);
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "cli/output/listing.h"
#include "strom/bench/processes.h"

namespace strom::app::bench {

class Figures {
 public:
  // The load runs from here on. `processes` are those of the servers.
  static Result<Figures> begin(std::vector<int> processes);
  // It has ended.
  Status end();

  double seconds() const { return seconds_; }
  void add(std::string name, Json value) { json_[std::move(name)] = std::move(value); }
  // rows, bytes, seconds, rows_per_s, mb_per_s
  void add_volume(uint64_t rows, uint64_t bytes);
  // NAME, seconds, NAME_per_s
  void add_count(const std::string& name, uint64_t count);
  // p50_ms, p99_ms, p99_9_ms, p99_99_ms and max_ms of times in nanoseconds; nothing when there are none.
  void add_times(std::vector<int64_t> times, std::string_view prefix = "");
  // At the end of all others server_cpu_s and server_mb, when processes were named.
  Status print(Output output);

 private:
  using Clock = std::chrono::steady_clock;
  explicit Figures(std::vector<int> processes) : processes_(std::move(processes)) {}

  std::vector<int> processes_;
  Usage before_;
  Usage after_;
  Clock::time_point begin_;
  double seconds_ = 0;
  Json json_;
};

}  // namespace strom::app::bench

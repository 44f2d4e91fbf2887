#include "strom/bench/figures.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"

namespace strom::app::bench {

Result<Figures> Figures::begin(std::vector<int> processes) {
  Figures figures(std::move(processes));
  figures.before_ = STROM_TRY(usage_of(figures.processes_));
  figures.begin_ = Clock::now();
  return figures;
}

Status Figures::end() {
  seconds_ = std::chrono::duration<double>(Clock::now() - begin_).count();
  after_ = STROM_TRY(usage_of(processes_));
  return {};
}

void Figures::add_volume(uint64_t rows, uint64_t bytes) {
  add("rows", rows);
  add("bytes", bytes);
  add("seconds", seconds_);
  add("rows_per_s", static_cast<double>(rows) / seconds_);
  add("mb_per_s", static_cast<double>(bytes) / 1e6 / seconds_);
}

void Figures::add_count(const std::string& name, uint64_t count) {
  add(name, count);
  add("seconds", seconds_);
  add(name + "_per_s", static_cast<double>(count) / seconds_);
}

void Figures::add_times(std::vector<int64_t> times, std::string_view prefix) {
  if (times.empty()) return;
  std::ranges::sort(times);
  // `part` of 10,000 take at most so long.
  const auto add_at = [&](std::string_view name, size_t part) {
    add(fmt::format("{}{}_ms", prefix, name),
        static_cast<double>(times[(times.size() - 1) * part / 10'000]) / 1e6);
  };
  add_at("p50", 5'000);
  add_at("p99", 9'900);
  add_at("p99_9", 9'990);
  add_at("p99_99", 9'999);
  add_at("max", 10'000);
}

Status Figures::print(Output output) {
  if (!processes_.empty()) {
    add("server_cpu_s", after_.cpu_s - before_.cpu_s);
    add("server_mb", after_.memory_mb);
  }
  if (output == Output::kJson) return print_json(json_);
  std::vector<std::string> names;
  std::vector<std::string> values;
  for (const auto& [name, value] : json_.items()) {
    names.push_back(name);
    values.push_back(value.is_number_float() ? fmt::format("{:.2f}", value.get<double>()) : value.dump());
  }
  const std::vector<bool> numbers(names.size(), true);
  TextTable table(std::move(names));
  table.add(std::move(values));
  return write_out(stdout, table.take(numbers));
}

}  // namespace strom::app::bench

// strom_micro_bench: the times of the cases, with the options of Google Benchmark. With --count, under
// callgrind, it runs each case once and leaves a dump with its instructions; `run` makes numbers of them.
#include <cstdio>
#include <string_view>

#include <benchmark/benchmark.h>
#include <valgrind/callgrind.h>

#include "tests/micro/cases.h"

namespace strom::micro {
namespace {

std::vector<Case> all_cases() {
  std::vector<Case> all;
  for (const auto cases : {log_cases, row_cases, put_cases, message_cases, access_cases})
    std::ranges::move(cases(), std::back_inserter(all));
  return all;
}

// The first runs find an allocator without memory. A hundred items or more: one that meets a slow allocation
// must not matter.
void count(const Case& one) {
  constexpr size_t kItems = 100;
  const size_t runs = (kItems + one.items - 1) / one.items;
  for (int i = 0; i < 3; ++i) one.run();
  CALLGRIND_START_INSTRUMENTATION;
  for (size_t i = 0; i < runs; ++i) one.run();
  CALLGRIND_STOP_INSTRUMENTATION;
  CALLGRIND_DUMP_STATS_AT(one.name.c_str());
  std::printf("%s %zu\n", one.name.c_str(), runs * one.items);
}

void measure(benchmark::State& state, const Case& one) {
  for (auto _ : state) one.run();
  state.SetItemsProcessed(state.iterations() * static_cast<int64_t>(one.items));
}

int main(int argc, char** argv) {
  const std::vector<Case> cases = all_cases();
  if (argc == 2 && argv[1] == std::string_view("--count")) {
    for (const Case& one : cases) count(one);
    return 0;
  }
  for (const Case& one : cases)
    benchmark::RegisterBenchmark(one.name.c_str(), [&one](benchmark::State& state) { measure(state, one); });
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 1;
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}

}  // namespace
}  // namespace strom::micro

int main(int argc, char** argv) { return strom::micro::main(argc, argv); }

// Seeds: which runs a test makes. STROM_SIM_SEED runs that one alone, STROM_TEST_SCALE=full many more,
// STROM_SIM_LOG=1 shows what the servers log.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <vector>

namespace strom::sim {

// Returns STROM_SIM_COUNT seeds (one by default) from STROM_SIM_SEED on, else from 1 as many as the scale
// says.
std::vector<uint64_t> seeds(uint64_t quick, uint64_t full);

// The seeds from 1 on until the CPU time is used, `full` at full scale; one at least.
//     for (SeedsFor seeds(10s, 10min); const auto seed = seeds.next();) run(*seed);
class SeedsFor {
 public:
  SeedsFor(std::chrono::seconds quick, std::chrono::seconds full);
  std::optional<uint64_t> next();

 private:
  const std::clock_t end_;
  uint64_t last_ = 0;
};

// Whether counts over all of them can be held against a bound: those of one seed say nothing.
bool many_seeds();
// How to run the current test again with one seed.
std::string run_again(uint64_t seed);
// Servers log errors only, unless asked for more.
void set_up_logging();

}  // namespace strom::sim

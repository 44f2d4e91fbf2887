#include "tests/sim/seeds.h"

#include <cstdlib>
#include <numeric>
#include <string_view>

#include <gtest/gtest.h>

#include "base/logging.h"

namespace strom::sim {

namespace {

std::optional<uint64_t> chosen_seed() {
  const char* seed = std::getenv("STROM_SIM_SEED");
  return seed == nullptr ? std::nullopt : std::optional(std::strtoull(seed, nullptr, 10));
}

uint64_t chosen_count() {
  const char* count = std::getenv("STROM_SIM_COUNT");
  return count == nullptr ? 1 : std::strtoull(count, nullptr, 10);
}

bool full_scale() {
  const char* scale = std::getenv("STROM_TEST_SCALE");
  return scale != nullptr && std::string_view(scale) == "full";
}

}  // namespace

std::vector<uint64_t> seeds(uint64_t quick, uint64_t full) {
  const std::optional<uint64_t> first = chosen_seed();
  std::vector<uint64_t> all(first ? chosen_count() : full_scale() ? full : quick);
  std::iota(all.begin(), all.end(), first.value_or(1));
  return all;
}

SeedsFor::SeedsFor(std::chrono::seconds quick, std::chrono::seconds full)
    : end_(std::clock() + (full_scale() ? full : quick).count() * CLOCKS_PER_SEC) {}

std::optional<uint64_t> SeedsFor::next() {
  const uint64_t seed = ++last_;
  if (const auto chosen = chosen_seed()) return seed == 1 ? chosen : std::nullopt;
  if (seed > 1 && std::clock() >= end_) return std::nullopt;
  return seed;
}

bool many_seeds() { return !chosen_seed(); }

std::string run_again(uint64_t seed) {
  const auto* test = ::testing::UnitTest::GetInstance()->current_test_info();
  return fmt::format("run it again: STROM_SIM_SEED={} strom_sim_test --gtest_filter={}.{}", seed,
                     test->test_suite_name(), test->name());
}

void set_up_logging() {
  if (std::getenv("STROM_SIM_LOG") == nullptr) set_log_level(LogLevel::kError);
}

}  // namespace strom::sim

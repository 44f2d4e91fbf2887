// What a server reports of work that is quick, slow or stuck.
#include "server/stall/finding.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

using namespace std::chrono_literals;

constexpr StallTiming kTenSecondTiming{10s};

async::Instant at_second(int64_t second) { return async::Instant() + std::chrono::seconds(second); }

TEST(Finding, FailsFromTheFirstAttemptWithoutSuccess) {
  Finding finding(kTenSecondTiming);
  finding.wait(at_second(1));
  EXPECT_EQ(finding.report(at_second(1) + 900ms, "stuck").ByteSizeLong(), 0U);
  finding.wait(at_second(4));
  const proto::PbProbe probe = finding.report(at_second(6), "stuck");
  EXPECT_EQ(probe.failing_ms(), 5000);
  EXPECT_EQ(probe.detail(), "stuck");
  EXPECT_FALSE(probe.has_passing_ms());
}

TEST(Finding, OnlyALongWaitRestartsThePassingPeriod) {
  Finding finding(kTenSecondTiming);
  finding.succeed(at_second(0));
  finding.wait(at_second(10));
  finding.succeed(at_second(14));
  EXPECT_EQ(finding.report(at_second(15), "").passing_ms(), 15'000);
  finding.wait(at_second(20));
  finding.succeed(at_second(25));
  EXPECT_EQ(finding.report(at_second(26), "").passing_ms(), 1000);
}

TEST(Finding, ABacklogThatKeepsMovingNeverReachesTheTimeout) {
  std::mt19937 random(1);
  Finding finding(kTenSecondTiming);
  int64_t last_success = 0;
  for (int64_t second = 1; second < 1000; ++second) {
    if (second - last_success == 9 || random() % 4 == 0) last_success = second;
    finding.observe(at_second(last_success), at_second(second));
    ASSERT_EQ(finding.report(at_second(second), "").failing_ms(), (second - last_success) * 1000);
  }
}

TEST(Finding, CombinationsAgreeWithCounting) {
  std::mt19937 random(1);
  for (int round = 0; round < 500; ++round) {
    std::vector<proto::PbProbe> probes(1 + random() % 6);
    for (proto::PbProbe& probe : probes) {
      const int64_t value = static_cast<int64_t>(random() % 9) - 4;
      if (value < 0) probe.set_failing_ms(-value);
      if (value > 0) probe.set_passing_ms(value);
    }
    proto::PbProbe worst = probes.front();
    for (const proto::PbProbe& probe : probes) worst = worse_of(worst, probe);
    for (int64_t period = 1; period <= 4; ++period) {
      const auto fails = [period](const auto& probe) { return probe.failing_ms() >= period; };
      const auto passes = [period](const auto& probe) { return probe.passing_ms() >= period; };
      ASSERT_EQ(fails(worst), std::ranges::any_of(probes, fails));
      ASSERT_EQ(passes(worst), std::ranges::all_of(probes, passes));
      ASSERT_EQ(fails(majority_of(probes)), 2 * std::ranges::count_if(probes, fails) > std::ssize(probes));
      ASSERT_EQ(passes(majority_of(probes)), 2 * std::ranges::count_if(probes, passes) > std::ssize(probes));
    }
  }
}

}  // namespace
}  // namespace strom::server

#include "server/status/health_metrics.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

// After any sequence of checks, the nonzero series are exactly the last check's issues.
TEST(HealthMetrics, CountTheIssuesOfTheLastCheck) {
  const std::vector<std::string> codes = {"no_coordinator", "lake_unverified", "from_a_later_release"};
  const std::vector<std::string> severities = {"red", "yellow", "green"};
  const MetricRegistry registry;
  HealthMetrics metrics(registry, Options());
  std::mt19937 random(1);
  for (int64_t second = 1; second <= 200; ++second) {
    proto::GetClusterStatusResponse health;
    std::map<MetricLabels, double> expected;
    for (auto left = random() % 6; left > 0; --left) {
      proto::PbHealthIssue& issue = *health.add_issues();
      issue.set_code(codes[random() % codes.size()]);
      issue.set_severity(severities[random() % severities.size()]);
      ++expected[{{"code", issue.code()}, {"severity", issue.severity()}}];
    }
    metrics.publish(health, model::Timestamp(second * 1000));
    const bool deposed = random() % 5 == 0;
    if (deposed) {
      metrics.withdraw();
      expected.clear();
    }
    auto found = registry.values("strom_health_issues");
    ASSERT_FALSE(found.empty());
    std::erase_if(found, [](const auto& series) { return series.second == 0; });
    ASSERT_EQ(found, expected);
    ASSERT_EQ(registry.values("strom_health_check_time_seconds").at({}),
              deposed ? 0 : static_cast<double>(second));
  }
}

}  // namespace
}  // namespace strom::server

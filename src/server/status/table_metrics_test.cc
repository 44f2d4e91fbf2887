#include "server/status/table_metrics.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "server/core/metrics_text.h"

namespace strom::server {
namespace {

// Under any limit, only leaders are exported, and a table gives up buckets only to tables that have fewer.
TEST(TableMetrics, TablesShareTheBucketLimit) {
  std::mt19937 random(11);  // NOLINT: seeded on purpose
  for (int round = 0; round < 200; ++round) {
    std::vector<ReplicaSample> replicas(random() % 60);
    std::map<model::TableId, size_t> led;
    int32_t next = 0;
    for (ReplicaSample& replica : replicas) {
      replica.bucket = {model::TableId(static_cast<int64_t>(random() % 5)), std::nullopt,
                        model::BucketId(next++)};
      replica.leader = random() % 3 != 0;
      led[replica.bucket.table] += replica.leader ? 1 : 0;
    }
    const size_t limit = random() % 50;
    const auto exported = exported_buckets(replicas, limit);
    const auto leaders = static_cast<size_t>(std::ranges::count_if(replicas, &ReplicaSample::leader));
    ASSERT_EQ(exported.size(), std::min(limit, leaders)) << round;
    std::map<model::TableId, size_t> shares;
    size_t largest = 0;
    for (const ReplicaSample* replica : exported) {
      EXPECT_TRUE(replica->leader) << round;
      largest = std::max(largest, ++shares[replica->bucket.table]);
    }
    for (const auto& [table, count] : led)
      EXPECT_TRUE(shares[table] == count || shares[table] + 1 >= largest) << round;
  }
}

// An estimated quantile is within a factor of two of the exact one.
TEST(TableMetrics, QuantilesAreWithinAFactorOfTwo) {
  std::mt19937 random(12);  // NOLINT: seeded on purpose
  for (int round = 0; round < 200; ++round) {
    std::vector<int64_t> latencies_ns(101);
    replica::LatencyHistogram histogram;
    for (int64_t& ns : latencies_ns) {
      ns = 16'001 + static_cast<int64_t>(random() >> (random() % 24));
      histogram.observe(async::Duration(ns));
    }
    std::ranges::sort(latencies_ns);
    for (const auto& [quantile, index] : {std::pair(0.5, 50U), std::pair(0.99, 99U)}) {
      const double ratio =
          latency_quantile_ms(histogram, quantile) * 1e6 / static_cast<double>(latencies_ns[index]);
      EXPECT_TRUE(ratio >= 0.5 && ratio <= 2) << round << ": " << ratio;
    }
  }
}

TEST(TableMetrics, LabelsAreEscaped) { EXPECT_EQ(metric_label("a", "x\"\\\ny"), R"(a="x\"\\\ny")"); }

}  // namespace
}  // namespace strom::server

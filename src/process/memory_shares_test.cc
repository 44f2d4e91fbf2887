#include "process/memory_shares.h"

#include <random>

#include <gtest/gtest.h>

#include "base/memory_defaults.h"

namespace strom::process {
namespace {

constexpr uint64_t kMebibyte = uint64_t{1} << 20;

TEST(MemoryShares, DefaultBudgetsLeaveAQuarterOfTheMemory) {
  for (uint64_t memory = 512 * kMebibyte; memory < 65'536 * kMebibyte; memory += memory / 7) {
    std::vector<OptionSetting> settings = memory_defaults(memory);
    for (const OptionSetting& setting : child_memory_defaults(memory)) settings.push_back(setting);
    const Options options = Options::from_settings(settings).value();
    const QueryMemory query = query_worker_memory(memory, options);
    int64_t total =
        (query.operator_bytes + query.scan_bytes) * static_cast<int64_t>(query_worker_count(memory, options));
    for (const auto budget : {option::kRequestMemory, option::kAnswerMemory, option::kKvBlockCacheSize,
                              option::kKvSharedWriteBufferSize, option::kKvRowCacheSize, option::kLakeMemory})
      total += options.get(budget).bytes;
    EXPECT_LE(static_cast<uint64_t>(total), memory * 3 / 4) << memory;
  }
}

TEST(MemoryShares, QueriesFitTheirTotalUnlessEachHasTheMinimum) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 10'000; ++round) {
    const uint64_t total = random() >> (24 + random() % 20);
    const size_t queries = 1 + random() % 64;
    const QueryMemory query = divide_query_memory(total, queries);
    const auto each = static_cast<uint64_t>(query.operator_bytes + query.scan_bytes);
    ASSERT_TRUE(each * queries <= total || each == 128 * kMebibyte) << total << " " << queries;
    ASSERT_GE(each, 128 * kMebibyte);
    ASSERT_LE(each, 1280 * kMebibyte);
    ASSERT_GE(query.operator_bytes, query.scan_bytes);
  }
}

TEST(MemoryShares, DefaultsAreValidOnTinyMachinesAndUnchangedOnLargeOnes) {
  EXPECT_TRUE(Options::from_settings(child_memory_defaults(16 * kMebibyte)).ok());
  EXPECT_TRUE(child_memory_defaults(3072 * kMebibyte).empty());
}

}  // namespace
}  // namespace strom::process

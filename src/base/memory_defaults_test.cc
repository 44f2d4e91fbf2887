#include "base/memory_defaults.h"

#include <gtest/gtest.h>

namespace strom {
namespace {

TEST(MemoryDefaults, BudgetsAreValidAndFitHalfOfTheMemory) {
  for (uint64_t memory = 16 << 20; memory < uint64_t{64} << 30; memory += memory / 3) {
    const Options options = Options::from_settings(memory_defaults(memory)).value();
    uint64_t total = 0;
    for (const auto budget :
         {option::kRequestMemory, option::kAnswerMemory, option::kKvBlockCacheSize,
          option::kKvSharedWriteBufferSize, option::kKvRowCacheSize, option::kTransferMemory})
      total += options.get(budget).bytes;
    EXPECT_LE(total, memory / 2) << memory;
  }
}

TEST(MemoryDefaults, OnlyTheCacheAndTheMemtablesGrowWithTheMachine) {
  EXPECT_TRUE(memory_defaults(uint64_t{3} << 30).empty());
  const Options options = Options::from_settings(memory_defaults(uint64_t{24} << 30)).value();
  EXPECT_EQ(options.get(option::kKvBlockCacheSize).bytes, int64_t{2} << 30);
  EXPECT_EQ(options.get(option::kKvSharedWriteBufferSize).bytes, int64_t{1} << 30);
  EXPECT_EQ(memory_defaults(uint64_t{1} << 40).size(), 2U);
}

}  // namespace
}  // namespace strom

#include "tier/repair/row_set.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

namespace strom::tier {
namespace {

TEST(RowSet, EqualsASetAndKeepsOneEntryPerRun) {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    const auto any_row = [&] {
      return RowId{static_cast<int32_t>(random() % 2), static_cast<int64_t>(random() % 2),
                   static_cast<int64_t>(random() % 30)};
    };
    RowSet rows;
    std::set<RowId> model;
    for (int step = 0; step < 200; ++step) {
      const RowId added = any_row();
      rows.add(added);
      model.insert(added);
      const RowId asked = any_row();
      ASSERT_EQ(rows.contains(asked), model.contains(asked)) << "seed " << seed;
    }
    size_t runs = 0;
    for (const RowId& row : model)
      runs += model.contains({row.bucket, row.timestamp, row.offset - 1}) ? 0 : 1;
    EXPECT_EQ(rows.runs(), runs) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::tier

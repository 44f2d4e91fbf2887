// A registration is not used once replicas may have released rows that it lacks.
#include "server/core/last_registrations.h"

#include <gtest/gtest.h>

namespace strom::server {
namespace {

TEST(LastLakeRegistrations, NeverFallBehindACommit) {
  const model::TableId table(3);
  const model::LakeTableNode first{.snapshots = {{.id = 7}}, .commit_time = model::Timestamp(100)};
  const model::LakeTableNode second{.snapshots = {{.id = 2}}, .commit_time = model::Timestamp(200)};
  LastLakeRegistrations last;
  EXPECT_EQ(last.find(table), nullptr);
  last.note_read(table, first);
  ASSERT_NE(last.find(table), nullptr);
  last.note_commit(table, 2);
  EXPECT_EQ(last.find(table), nullptr);
  last.note_read(table, first);
  EXPECT_EQ(last.find(table), nullptr);
  last.note_read(table, second);
  last.note_read(table, first);
  ASSERT_NE(last.find(table), nullptr);
  EXPECT_EQ(*last.find(table), second);
}

TEST(LastLakeRegistrations, ForgetTheTableThatWasUsedLongestAgo) {
  LastLakeRegistrations last;
  for (size_t id = 1; id <= LastLakeRegistrations::kMaxTables; ++id) {
    last.note_read(model::TableId(0), {});
    last.note_read(model::TableId(static_cast<int64_t>(id)), {});
  }
  EXPECT_NE(last.find(model::TableId(0)), nullptr);
  EXPECT_EQ(last.find(model::TableId(1)), nullptr);
}

}  // namespace
}  // namespace strom::server

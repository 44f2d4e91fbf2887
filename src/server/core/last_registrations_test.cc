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

}  // namespace
}  // namespace strom::server

// Who may write to a disk that is nearly full, who hears of it, and with which error codes.
#include "server/tablet/writes.h"

#include <gtest/gtest.h>

#include "base/contains.h"
#include "replica/replica_testing.h"
#include "server/core/client_errors.h"
#include "server/core/scanners.h"

namespace strom::server {
namespace {

using log::testing::bucket;
using replica::testing::ReplicaSite;

// Clients ask for another leader only when they hear that this one does not lead: that comes first.
TEST(Writes, OnlyLeadersMindTheDisk) {
  ReplicaSite site;
  const auto leader = site.leader(bucket(0));
  ASSERT_EQ(site.lead(ReplicaSite::order(bucket(1), 0, {0, 1}, 1)), ErrorCode::kNone);
  const auto follower = site.find(bucket(1));
  MetadataCache metadata;
  replica::FetchWaits waits(site.site.loop());
  Scanners scanners(*site.site.runtime, 0);
  TabletShard shard{metadata, *site.set, waits, scanners, model::CoordinatorEpoch()};
  EXPECT_TRUE(take_room(shard, *leader, 10).ok());
  shard.disks[site.site.directory].renew(true, 0);
  EXPECT_EQ(take_room(shard, *leader, 10).code(), ErrorCode::kDiskWriteLocked);
  EXPECT_TRUE(take_room(shard, *follower, 10).ok());
  EXPECT_EQ(site.append(*follower, 1).code(), ErrorCode::kNotLeaderOrFollower);
}

// The bucket errors after which the scanners of Java 0.9.1 and 1.0.0, Python and Rust keep polling.
const std::vector kToleratedByScanners{ErrorCode::kUnknownServerError,
                                       ErrorCode::kLogStorage,
                                       ErrorCode::kKvStorage,
                                       ErrorCode::kNotLeaderOrFollower,
                                       ErrorCode::kUnknownTableOrBucket,
                                       ErrorCode::kFencedLeaderEpoch,
                                       ErrorCode::kStorage};

TEST(ClientErrors, ScannersTolerateEveryTemporaryError) {
  for (int32_t number = -1; number < 100; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    const Error sent = error_for_scanner({code, "why"});
    const bool corrupt = code == ErrorCode::kCorruptMessage || code == ErrorCode::kCorruptRecord;
    const bool dropped = code == ErrorCode::kTableNotExist || code == ErrorCode::kPartitionNotExists;
    EXPECT_EQ(sent.message, "why");
    if ((is_retriable(code) && !corrupt) || dropped) {
      EXPECT_TRUE(contains(kToleratedByScanners, sent.code)) << error_name(code);
    } else {
      EXPECT_EQ(sent.code, code) << error_name(code);
    }
  }
}

}  // namespace
}  // namespace strom::server

#include "http/isr_wait.h"

#include <gtest/gtest.h>

namespace strom::http {
namespace {

// Waiting for a replica that cannot join would block the restart of a degraded cluster.
TEST(IsrWait, WaitsOnlyForReplicasThatCanJoin) {
  proto::PbBucketStatus bucket;
  bucket.set_leader(0);
  bucket.add_isr(0);
  bucket.add_isr(1);
  bucket.add_offline_replicas(3);
  for (int32_t server = 0; server < 4; ++server)
    EXPECT_EQ(is_catching_up(bucket, model::ServerId(server)), server == 2);
  bucket.clear_leader();
  EXPECT_FALSE(is_catching_up(bucket, model::ServerId(2)));
}

}  // namespace
}  // namespace strom::http

// Write-ahead files that are deleted or corrupt. The result is every row, or an error that names the file.
#include <gmock/gmock.h>

#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

enum class WalDamage { kMiddleObject, kLastObject, kWholeStream, kCorruptIndex, kCorruptBatch };

void expect_offline(DisklessCluster& cluster, const model::TableBucket& bucket, const std::string& file) {
  SimClient& client = cluster.inspector.client();
  cluster.wait_for("an error that names the file", [&] {
    const auto end = sim::run(cluster.world, client.loop(), client.latest_offset(bucket));
    if (end.ok()) cluster.history.violated("the bucket is served up to offset {}", *end);
    return !end.ok() && end.error().message.contains(file);
  });
  cluster.world.run_for(100ms);
}

// The stream has five objects with one row each, and its floor is recorded.
class DisklessLostFiles : public ::testing::TestWithParam<WalDamage>, public DisklessCluster {
 protected:
  DisklessLostFiles() : DisklessCluster(seeds(1, 1).front(), {.consolidation_interval = "15 s"}) {
    append(bucket, 5);
    world.run_for(6s);
    stream = async::parent_path(objects().at(0));
    for (const std::string& uri : store.uris_under(stream)) originals[uri] = *store.find(uri);
  }

  // Returns the number of rows before the damage.
  int64_t damage() {
    if (GetParam() == WalDamage::kWholeStream) {
      run(files().remove_all(loop(), stream)).value();
      return 0;
    }
    const size_t number = GetParam() == WalDamage::kLastObject ? 4 : 2;
    const std::string uri = objects().at(number);
    Buffer bytes = originals.at(uri);
    bytes.at(GetParam() == WalDamage::kCorruptIndex ? remote::wal::kObjectHeaderBytes : bytes.size() - 1) ^=
        1;
    run(GetParam() >= WalDamage::kCorruptIndex ? files().write(loop(), uri, bytes)
                                               : files().remove(loop(), uri))
        .value();
    return static_cast<int64_t>(number);
  }

  void fail_over_and_expect_offline() {
    destroy(server_of(bucket));
    expect_offline(*this, bucket, stream);
  }

  Result<model::ServerId> elect(bool accept_loss) {
    const server::Services& services = servers.coordinator().server().services();
    return sim::run(world, services.loop(), services.home([&](server::Home& home) {
      return home.salvage->elect(bucket, model::kNoServer, accept_loss);
    }));
  }

  const model::TableBucket bucket = create("log", 1).front();
  std::string stream;
  FileCopies originals;
};

TEST_P(DisklessLostFiles, LiveLeaderUploadsTheRowsFromItsCache) {
  damage();
  append(bucket);
  wait_for("the upload", [this] { return tail(bucket).consolidated >= model::Offset(5); });
  wait_until_trimmed();
  destroy(server_of(bucket));
  append(bucket);
  check_rows();
}

TEST_P(DisklessLostFiles, FailoverWaitsUntilTheFilesAreBack) {
  damage();
  fail_over_and_expect_offline();
  for (const auto& [uri, bytes] : originals) run(files().write(loop(), uri, bytes)).value();
  append(bucket);
  check_rows();
}

TEST_P(DisklessLostFiles, AcceptedLossKeepsTheRowsBeforeIt) {
  const int64_t intact = damage();
  fail_over_and_expect_offline();
  EXPECT_EQ(elect(false).code(), ErrorCode::kIneligibleReplica);
  const auto elected = elect(true);
  ASSERT_TRUE(elected.ok()) << elected.error().message;
  inspector.read_all(Loss::kUnsynced);
  EXPECT_EQ(history.known_end(bucket), model::Offset(intact));
  clients.add_log({bucket});
  wait_for("new rows", [this] { return history.known_end(bucket) > model::Offset(20); });
  wait_for("their upload", [&] { return tail(bucket).consolidated >= model::Offset(intact); });
  destroy(server_of(bucket));
  check_rows();
  wait_until_trimmed();
}

INSTANTIATE_TEST_SUITE_P(Diskless, DisklessLostFiles,
                         ::testing::Values(WalDamage::kMiddleObject, WalDamage::kLastObject,
                                           WalDamage::kWholeStream, WalDamage::kCorruptIndex,
                                           WalDamage::kCorruptBatch));

// The audit has found the last object missing before the first floor was due, so only the writer knows of the
// loss.
class DisklessLostEnd : public ::testing::Test, public DisklessCluster {
 protected:
  DisklessLostEnd() : DisklessCluster(seeds(1, 1).front(), {.consolidation_interval = "3 s"}) {
    store.travel_time = [](const std::string& method, const std::string& uri) -> async::Duration {
      return method == "PUT" && uri.contains("root/log/") ? 24h : 0s;
    };
    append(bucket, 3);
    lost = objects().back();
    run(files().remove(loop(), lost)).value();
    wait_for("the audit", [this] { return health().contains(lost); });
  }

  const model::TableBucket bucket = create("log", 1).front();
  std::string lost;
};

TEST_F(DisklessLostEnd, LeaderRefusesWritesUntilItsCacheIsUploaded) {
  wait_for("health", [this] { return health().contains("only on its leader's disk"); });
  const Batch batch = next_batch(bucket);
  EXPECT_EQ(send(batch).code(), ErrorCode::kNotEnoughReplicas);
  store.travel_time = nullptr;
  deliver(batch);
  destroy(server_of(bucket));
  check_rows();
}

TEST_F(DisklessLostEnd, SuccessorLearnsOfTheLoss) {
  SimServer& first = servers.tablet_server(model::wal_stream_owner(tail(bucket).spans.at(0).stream)->value);
  store.begin_outage();
  world.run_for(6s);
  destroy(first);
  store.end_outage();
  expect_offline(*this, bucket, lost);
}

}  // namespace
}  // namespace strom::sim

// An undrop, or the undo of a partition's drop, returns every acknowledged row at its offset, or refuses:
// after another table or partition has had the name, and with crashes during both and in the time between
// them.
#include <gtest/gtest.h>

#include "tests/sim/file_faults.h"
#include "tests/sim/replicated_log.h"
#include "tests/sim/seeds.h"
#include "tests/sim/writer.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class UndropRun : public ReplicatedLog {
 public:
  UndropRun(uint64_t seed, const std::optional<std::string>& partition)
      : ReplicatedLog(seed, {.shards = 1}, partition), partition_(partition) {
    operator_.set_timeout(30s);
    id_ = ask(operator_.table_id(path_)).value();
  }
  UndropRun(const UndropRun&) = delete;
  UndropRun& operator=(const UndropRun&) = delete;
  ~UndropRun() { run(world(), operator_.loop(), operator_.close()); }

  void drop() {
    if (!partition_) return insist([this] { return operator_.drop_and_keep(path_); });
    insist([this] { return operator_.drop_and_keep_partition(path_, *partition_); });
    note_latest_replacement();
  }
  void undrop() {
    insist([this] { return bring_back(false); });
  }
  Status undrop_once(bool accept_loss) {
    Status done = ask(bring_back(accept_loss));
    if (partition_ && !done.ok()) note_latest_replacement();
    return done;
  }
  // An undo displaces the other partition itself.
  void create_and_drop_another() {
    if (partition_) return insist([this] { return operator_.create_partition(path_, *partition_); });
    insist([this] { return operator_.create_table(path_, 2, false); });
    EXPECT_EQ(undrop_once(false).code(), ErrorCode::kTableAlreadyExist);
    drop();
  }
  bool exists() {
    return partition_ ? !ask(operator_.partitions(path_)).value().empty()
                      : ask(operator_.table_exists(path_)).value();
  }
  void await_servers() {
    const auto all_known = [this] {
      return cluster().is_known(0) && cluster().is_known(1) && cluster().is_known(2);
    };
    EXPECT_TRUE(world().run_until(all_known, 30s));
  }

 private:
  template <class T>
  T ask(async::Task<T> request) {
    return run(world(), operator_.loop(), std::move(request));
  }

  async::Task<Status> bring_back(bool accept_loss) {
    return partition_ ? operator_.undo(path_, replacement_, accept_loss)
                      : operator_.undrop_table(path_, id_, accept_loss);
  }
  void note_latest_replacement() { replacement_ = ask(operator_.replacements(path_)).value().at(0); }

  // The coordinator may crash during the first attempt.
  void insist(const std::function<async::Task<Status>()>& request) {
    if (world().chance(0.6)) {
      std::optional<Status> answer;
      async::TaskScope scope(operator_.loop());
      operator_.loop().post([&] { scope.spawn(keep_result(request(), answer)); });
      world().run_for(std::chrono::microseconds(world().random(0, 20'000)));
      cluster().coordinator().crash(async::Crash::kProcess);
      EXPECT_TRUE(cluster().coordinator().start().ok());
      EXPECT_TRUE(world().run_until([&] { return answer && scope.running() == 0; }, 2min));
    }
    Status done = ask(request());
    for (int i = 0; i < 100 && is_transient(done.code()); ++i) {
      world().run_for(100ms);
      done = ask(request());
    }
    if (!done.ok()) history().violated("a request failed: {}", done.error().message);
  }

  const model::TablePath path_{"db", "t"};
  SimClient operator_{world(), "operator", "coordinator"};
  const std::optional<std::string> partition_;
  model::TableId id_;
  int64_t replacement_ = 0;
};

void drop_and_undrop_under_faults(UndropRun& log) {
  async::SimWorld& world = log.world();
  log.append(3);
  const int32_t absent = world.chance(0.4) ? log.others(log.leader()).back() : -1;
  if (absent >= 0) {
    log.crash(absent, async::Crash::kProcess);
    log.append(2);
  }
  log.next_batch();
  const int32_t leader = log.leader();
  const model::Offset end = log.end_on(leader);
  log.begin_to_send(leader);
  world.run_until([&] { return log.end_on(leader) > end; }, 1s);
  log.drop();
  const bool acknowledged = log.finish_to_send();
  if (absent >= 0) log.start(absent);
  if (world.chance(0.5)) log.create_and_drop_another();

  const auto loses_power = static_cast<int32_t>(world.random(0, 3));
  std::vector<int32_t> down;
  for (int32_t server = 0; server < 3; ++server) {
    if (server != loses_power && world.chance(0.4)) continue;
    log.crash(server, server == loses_power ? async::Crash::kPowerLoss : async::Crash::kProcess);
    if (server == loses_power && world.chance(0.3))
      replace_files(log.cluster().tablet_server(server), kDataDir, {});
    if (world.chance(0.3)) {
      down.push_back(server);
    } else {
      log.start(server);
    }
  }
  world.run_for(std::chrono::milliseconds(world.random(0, 2'000)));
  log.undrop();
  if (!log.history().ok()) return;
  for (const int32_t server : down) log.start(server);
  if (!acknowledged) log.deliver();
  log.check();
  log.append(2);
  log.expect_same();
  EXPECT_EQ(log.state().loss_epoch, model::LeaderEpoch(-1));
}

void check_every_row_returns(const std::optional<std::string>& partition) {
  set_up_logging();
  for (const uint64_t seed : seeds(8, 300)) {
    SCOPED_TRACE(run_again(seed));
    UndropRun log(seed, partition);
    for (int round = 0; round < 2 && log.history().ok(); ++round) drop_and_undrop_under_faults(log);
    ASSERT_EQ(log.violation(), "");
  }
}

void check_refusal_after_power_loss(const std::optional<std::string>& partition) {
  set_up_logging();
  UndropRun log(seeds(1, 1).front(), partition);
  log.append(5);
  log.drop();
  log.world().run_for(1s);
  log.crash_all(
      {{0, async::Crash::kPowerLoss}, {1, async::Crash::kPowerLoss}, {2, async::Crash::kPowerLoss}});
  for (int32_t server = 0; server < 3; ++server) log.start(server);
  log.await_servers();
  EXPECT_EQ(log.undrop_once(false).code(), ErrorCode::kIneligibleReplica);
  EXPECT_FALSE(log.exists());
  ASSERT_TRUE(log.undrop_once(true).ok());
  log.check();  // The drop has fsynced the logs.
  log.append(2);
  log.expect_same();
  EXPECT_EQ(log.violation(), "");
}

TEST(Undrop, ReturnsEveryAcknowledgedRowAtItsOffset) { check_every_row_returns(std::nullopt); }
TEST(Undo, ReturnsEveryAcknowledgedRowOfAPartitionAtItsOffset) { check_every_row_returns("a"); }
TEST(Undrop, RefusesAfterAllReplicasLostPowerUnlessTheLossIsAccepted) {
  check_refusal_after_power_loss(std::nullopt);
}
TEST(Undo, RefusesAfterAllReplicasLostPowerUnlessTheLossIsAccepted) { check_refusal_after_power_loss("a"); }

}  // namespace
}  // namespace strom::sim

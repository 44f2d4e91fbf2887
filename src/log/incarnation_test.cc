// When a start still has all that the server ever confirmed (INV-12).
#include "log/incarnation.h"

#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::log {
namespace {

using async::Crash;
using model::Incarnation;
using model::ServerLife;
using testing::SimSite;

DirectoryLife last_life(bool synced = false) {
  return {.life = {.incarnation = Incarnation(50), .intact_since = Incarnation(7)},
          .boot_id = "a",
          .synced = synced};
}
DirectoryStart start_on(const std::string& boot) { return {.now = model::Timestamp(100), .boot_id = boot}; }
// The last start that may have lost something: 7 as before, or this one.
int64_t intact_since(const std::optional<DirectoryLife>& last, const DirectoryStart& start) {
  return begin_life(last, start).life.intact_since.value;
}

// Each row of the table in incarnation.h.
TEST(Incarnation, KnowsWhatMayBeLost) {
  EXPECT_EQ(intact_since(last_life(), start_on("a")), 7);
  EXPECT_EQ(intact_since(last_life(), start_on("b")), 100);
  EXPECT_EQ(intact_since(std::nullopt, start_on("a")), 100);
  DirectoryStart stopped = start_on("b");
  stopped.stopped_in_order = true;
  EXPECT_EQ(intact_since(last_life(), stopped), 7);
  DirectoryStart failed = start_on("a");
  failed.failed_before = true;
  EXPECT_EQ(intact_since(last_life(), failed), 100);
  EXPECT_EQ(intact_since(last_life(true), failed), 7);
  EXPECT_EQ(intact_since(last_life(true), start_on("b")), 7);
  // Machines that don't tell are never taken for the same.
  DirectoryLife silent = last_life();
  silent.boot_id = "";
  EXPECT_EQ(intact_since(silent, start_on("")), 100);
}

// Group commit protects from the first start on that finds nothing unsynced: a new directory, or one that was
// closed in order.
TEST(Incarnation, GroupCommitCountsFromAWholeDirectoryOn) {
  DirectoryStart start = start_on("a");
  start.sync_before_ack = true;
  EXPECT_FALSE(begin_life(last_life(), start).synced);
  EXPECT_TRUE(begin_life(last_life(true), start).synced);
  start.stopped_in_order = true;
  EXPECT_TRUE(begin_life(last_life(), start).synced);
  start.sync_before_ack = false;
  EXPECT_FALSE(begin_life(last_life(true), start).synced);
  DirectoryStart first{.now = model::Timestamp(100), .is_new = true, .sync_before_ack = true};
  EXPECT_TRUE(begin_life(std::nullopt, first).synced);
}

// Each start is later than the one before, whatever the clock says.
TEST(Incarnation, Grows) {
  EXPECT_EQ(begin_life(last_life(), start_on("a")).life.incarnation, Incarnation(100));
  DirectoryStart early = start_on("a");
  early.now = model::Timestamp(20);
  EXPECT_EQ(begin_life(last_life(), early).life.incarnation, Incarnation(51));
}

// A server with several directories has lost something when one of them has, or when one is missing.
TEST(Incarnation, SeveralDirectories) {
  const auto directory = [](const std::string& id, int64_t intact_since,
                            std::vector<std::string> companions = {}) {
    StartedDirectory one{.disk_id = id, .is_new = intact_since == 100};
    one.life.life = {Incarnation(100), Incarnation(intact_since)};
    one.life.companions = std::move(companions);
    return one;
  };
  const auto intact_since = [](const std::vector<StartedDirectory>& all) {
    EXPECT_EQ(server_life(all).incarnation, Incarnation(100));
    return server_life(all).intact_since.value;
  };
  EXPECT_EQ(intact_since({directory("a", 7)}), 7);
  EXPECT_EQ(intact_since({directory("a", 7, {"b"}), directory("b", 7, {"a"})}), 7);
  EXPECT_EQ(intact_since({directory("a", 7, {"b"}), directory("b", 99, {"a"})}), 99);
  EXPECT_EQ(intact_since({directory("a", 7, {"b"})}), 100);
  EXPECT_EQ(intact_since({directory("a", 7), directory("c", 100)}), 7);
  EXPECT_EQ(intact_since({directory("a", 7, {"b"}), directory("c", 100)}), 100);
  EXPECT_EQ(intact_since({directory("a", 100), directory("c", 100)}), 100);
}

TEST(Incarnation, ReadsWhatItWrote) {
  EXPECT_EQ(DirectoryLife::parse_json(last_life(true).to_json()).value(), last_life(true));
  DirectoryLife with_others = last_life();
  with_others.companions = {"b", "c"};
  EXPECT_EQ(DirectoryLife::parse_json(with_others.to_json()).value(), with_others);
  EXPECT_EQ(DirectoryLife::parse_json("{}").code(), ErrorCode::kLogStorage);
}

// A data directory through its life: kills and orderly stops lose nothing, a loss of power may.
TEST(Incarnation, DirectoriesRemember) {
  SimSite site(3);
  const ServerLife first = site.directory->life();
  EXPECT_EQ(first.intact_since, first.incarnation);
  site.crash(Crash::kProcess, nullptr);
  site.boot();
  const ServerLife killed = site.directory->life();
  EXPECT_GT(killed.incarnation, first.incarnation);
  EXPECT_EQ(killed.intact_since, first.incarnation);
  site.restart(true);
  EXPECT_EQ(site.directory->life().intact_since, first.incarnation);
  site.crash(Crash::kPowerLoss, nullptr);
  site.boot();
  const ServerLife lost = site.directory->life();
  EXPECT_EQ(lost.intact_since, lost.incarnation);
  EXPECT_FALSE(lost.has_data_of(killed.incarnation));
}

}  // namespace
}  // namespace strom::log

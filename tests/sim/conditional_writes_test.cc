// Conditional writes of the C++ client in a simulated cluster. STROM_SIM_SEED runs one seed alone.
#include <array>

#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "client/admin.h"
#include "client/conditional_writer.h"
#include "client/lookuper.h"
#include "tests/sim/client_world.h"
#include "tests/sim/keyed_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim::conditional {
namespace {

using async::Deadline;
using async::Task;
using client::ConditionalWriter;
using format::RowValue;
using namespace std::chrono_literals;

constexpr int32_t kCounters = 5;
using Counts = std::array<int64_t, kCounters>;
const model::TablePath kCounterTable{"db", "counters"};

Deadline in_time(client::Connection* connection) { return Deadline::after(connection->loop(), 10min); }

model::TableDescriptor counter_table() {
  return {.schema = model::SchemaBuilder()
                        .column("id", model::DataType::integer())
                        .column("n", model::DataType::big_int())
                        .primary_key({"id"})
                        .build()
                        .value(),
          .distribution = model::Distribution{1, {}}};
}

// A counter without a row is 0.
Task<Result<Counts>> read_counters(client::Lookuper* lookuper, Deadline deadline) {
  std::vector<RowValue> keys;
  keys.reserve(kCounters);
  for (int32_t id = 0; id < kCounters; ++id) keys.push_back({{id}});
  const auto rows = STROM_CO_TRY(co_await lookuper->lookup_all(std::move(keys), deadline));
  Counts counts{};
  for (size_t id = 0; id < counts.size(); ++id)
    counts[id] = rows[id] ? rows[id]->fields[1].get<int64_t>() : 0;
  co_return counts;
}

struct Increments {
  Counts applied{};
  int64_t skipped = 0;
  bool stop = false;
};

// Increments a random subset of the counters in one batch, so that batches are applied in part.
Task<Status> increment_some(client::Connection* connection, client::Lookuper* lookuper,
                            ConditionalWriter* writer, Increments* total) {
  const Counts before = STROM_CO_TRY(co_await read_counters(lookuper, in_time(connection)));
  Counts added{};
  for (size_t id = 0; id < added.size(); ++id) {
    if (connection->random() % 2 == 0) continue;
    client::ConditionalChange change{{{static_cast<int32_t>(id), before[id] + 1}}, std::nullopt};
    if (before[id] > 0) change.expected = RowValue{{before[id]}};
    STROM_CO_TRY(co_await writer->write(std::move(change), in_time(connection)));
    added[id] = 1;
  }
  STROM_CO_TRY(co_await writer->flush(in_time(connection)));
  for (const RowValue& key : writer->take_skipped()) {
    --added.at(static_cast<size_t>(key.fields.at(0).get<int32_t>()));
    ++total->skipped;
  }
  for (size_t id = 0; id < added.size(); ++id) total->applied[id] += added[id];
  co_return Status();
}

// Returns the counters as they are after this client's last increment.
Task<Result<Counts>> increment(client::Connection* connection, Increments* total) {
  const auto lookuper =
      STROM_CO_TRY(co_await client::Lookuper::open(*connection, kCounterTable, {}, in_time(connection)));
  const auto writer = STROM_CO_TRY(
      co_await ConditionalWriter::open(*connection, kCounterTable, {.checked = {"n"}}, in_time(connection)));
  Status status;
  while (status.ok() && !total->stop) {
    status = co_await increment_some(connection, lookuper.get(), writer.get(), total);
    co_await connection->pause(std::chrono::milliseconds(connection->random() % 20), in_time(connection));
  }
  Result<Counts> counts = co_await read_counters(lookuper.get(), in_time(connection));
  co_await writer->close();
  co_await lookuper->close();
  if (!status.ok()) co_return status.error();
  co_return counts;
}

// The leader's responses to the writes in flight are lost, and then it may die too.
void lose_responses(KeyedCluster& site, const model::TableBucket& bucket) {
  async::SimWorld& world = site.world();
  const int32_t leader = site.cluster().leadership(bucket)->leader.value;
  const std::string machine = fmt::format("server-{}", leader);
  world.fabric().stall(machine, "writers");
  world.run_for(std::chrono::milliseconds(world.random(0, 300)));
  const bool dies = world.chance(0.6);
  if (dies) site.server(leader).crash(async::Crash::kProcess);
  world.fabric().cut(machine, "writers");
  world.fabric().release(machine, "writers");
  world.fabric().heal(machine, "writers");
  if (!dies) return;
  world.run_for(1s);
  ASSERT_TRUE(site.server(leader).start().ok());
  world.run_for(2s);
}

void run_increments(uint64_t seed, int64_t& skipped) {
  KeyedCluster site(seed, {.min_in_sync = 2, .writes_descriptors = true});
  async::SimWorld& world = site.world();
  const auto runtime = world.add_machine("writers").boot();
  async::EventLoop& loop = runtime->loop(0);
  const client::ConnectionOptions options{.servers = {{"coordinator", 9123}}, .request_timeout = 2s};
  const auto connection =
      run(world, loop, client::Connection::open(*runtime, loop, options, Deadline::after(loop, 1min)))
          .value();
  client::Admin admin(*connection);
  model::TableDescriptor table = counter_table();
  if (seed % 3 == 0) table.properties.set("table.storage", "object");
  run(world, loop,
      admin.create_table(kCounterTable, table, client::IfExists::kFail, in_time(connection.get())))
      .value();
  const model::TableBucket bucket{
      run(world, loop, admin.table(kCounterTable, in_time(connection.get()))).value().table_id, std::nullopt,
      model::BucketId(0)};

  Increments total;
  std::array<std::optional<Result<Counts>>, 6> ended;
  async::TaskScope scope(loop);
  loop.post([&] {
    for (auto& result : ended) scope.spawn(keep_result(increment(connection.get(), &total), result));
  });
  for (int fault = 0; fault < 6; ++fault) {
    world.run_for(std::chrono::milliseconds(world.random(300, 600)));
    lose_responses(site, bucket);
  }
  total.stop = true;
  ASSERT_TRUE(world.run_until([&] { return scope.running() == 0; }, 1h));
  for (const auto& result : ended) EXPECT_TRUE(result->ok()) << result->error().message;
  EXPECT_EQ(run(world, loop, increment(connection.get(), &total)).value(), total.applied);
  EXPECT_GT(total.applied[0], 0);
  skipped += total.skipped;
  run(world, loop, connection->close());
}

// Every third seed has a diskless table.
TEST(ConditionalWrites, IncrementsAddWhatTheyReportThroughLostResponsesAndFailovers) {
  int64_t skipped = 0;
  for (const uint64_t seed : seeds(3, 200)) {
    SCOPED_TRACE(run_again(seed));
    run_increments(seed, skipped);
    if (::testing::Test::HasFailure()) break;
  }
  EXPECT_GT(skipped, 0);
}

TEST(ConditionalWrites, ChangesOfOneKeyKeepTheirOrderAndBadOnesAreNotTaken) {
  ClientWorld w(1);
  const model::TablePath path{"fluss", "counters"};
  w.run(w.admin->create_table(path, counter_table(), client::IfExists::kFail, w.until())).value();
  EXPECT_EQ(w.run(ConditionalWriter::open(*w.connection, path, {.checked = {"m"}}, w.until())).code(),
            ErrorCode::kInvalidTargetColumn);
  const auto writer =
      w.run(ConditionalWriter::open(*w.connection, path, {.checked = {"n"}}, w.until())).value();
  const auto row = [](int64_t n) { return RowValue{{7, n}}; };
  const auto was = [](int64_t n) { return RowValue{{n}}; };
  w.run(writer->write_all({{row(1), std::nullopt}, {row(2), was(1)}, {row(9), was(1)}, {row(3), was(2)}},
                          w.until()))
      .value();
  EXPECT_EQ(w.run(writer->write({row(4), RowValue{{"3"}}}, w.until())).code(), ErrorCode::kCorruptRecord);
  EXPECT_EQ(w.run(writer->write({row(4), RowValue()}, w.until())).code(), ErrorCode::kCorruptRecord);
  EXPECT_EQ(w.run(writer->write({row(4), std::nullopt, true}, w.until())).code(), ErrorCode::kCorruptRecord);
  EXPECT_FALSE(w.run(writer->apply({row(0), was(2), true}, w.until())).value());
  EXPECT_TRUE(w.run(writer->apply({row(0), was(3), true}, w.until())).value());
  EXPECT_FALSE(w.run(writer->apply({row(4), was(3)}, w.until())).value());
  EXPECT_EQ(writer->take_skipped(), std::vector<RowValue>{RowValue{{7}}});
  EXPECT_EQ(writer->totals().applied, 4U);
  EXPECT_EQ(writer->totals().skipped, 3U);
  w.run(writer->close());
}

}  // namespace
}  // namespace strom::sim::conditional

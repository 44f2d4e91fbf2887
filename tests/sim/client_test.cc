// The C++ client against a whole server in one simulated world: what it was told to be written is there once
// and in order, whatever breaks in between. STROM_SIM_SEED runs one seed alone.
#include <array>
#include <set>

#include <gtest/gtest.h>

#include "async/sim_disk.h"
#include "client/append_writer.h"
#include "client/log_scanner.h"
#include "client/lookuper.h"
#include "tests/sim/client_world.h"
#include "tests/sim/keyed_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Deadline;
using async::Task;
using client::AppendWriter;
using client::Connection;
using client::LogScanner;
using format::RowValue;
using format::Value;
using model::DataType;
using namespace std::chrono_literals;

const model::TablePath kTable{"fluss", "t"};

struct SeenRow {
  std::string partition;
  model::TableBucket bucket;
  model::Offset offset;
  int64_t id;
};

model::TableDescriptor descriptor(const std::string& format, bool partitioned,
                                  std::vector<std::string> bucket_keys) {
  model::TableDescriptor table{.schema = model::SchemaBuilder()
                                             .column("id", DataType::big_int())
                                             .column("region", DataType::string())
                                             .build()
                                             .value(),
                               .distribution = model::Distribution{3, std::move(bucket_keys)}};
  if (partitioned) table.partition_keys = {"region"};
  table.properties.set(model::kLogFormatKey, format);
  return table;
}

RowValue row_of(int64_t id) { return {{Value(id), Value(id % 2 == 0 ? "even" : "odd")}}; }

Task<Result<client::WriterTotals>> append(Connection* connection, int64_t first, int64_t count,
                                          async::Duration pause) {
  const auto until = [connection] { return Deadline::after(connection->loop(), 10min); };
  auto writer = STROM_CO_TRY(
      co_await AppendWriter::open(*connection, kTable, {.batch_bytes = 400, .linger = 5ms}, until()));
  Status status;
  for (int64_t id = first; id < first + count && status.ok(); ++id) {
    status = co_await writer->append(row_of(id), until());
    if (pause > 0ns) co_await connection->pause(pause, until());
  }
  if (status.ok()) status = co_await writer->flush(until());
  const client::WriterTotals totals = writer->totals();
  if (status.ok()) EXPECT_EQ(totals.rows_written, static_cast<uint64_t>(count));
  co_await writer->close();
  if (!status.ok()) co_return status.error();
  co_return totals;
}

// Until the scan is finished, or `enough` rows were seen.
Task<Result<std::vector<SeenRow>>> scan(Connection* connection, client::ScanOptions options, size_t enough) {
  const auto until = [connection] { return Deadline::after(connection->loop(), 10min); };
  auto scanner = STROM_CO_TRY(co_await LogScanner::open(*connection, kTable, std::move(options), until()));
  std::vector<SeenRow> seen;
  std::optional<Error> failure;
  while (!failure && !scanner->finished() && seen.size() < enough) {
    auto batches = co_await scanner->poll(until());
    if (!batches.ok()) failure = batches.error();
    for (size_t i = 0; batches.ok() && i < batches->size(); ++i) {
      const client::LogRows& batch = (*batches)[i];
      const auto rows = batch.decode();
      if (!rows.ok()) failure = rows.error();
      for (size_t r = 0; rows.ok() && r < rows->size(); ++r) {
        seen.push_back({batch.partition() ? *batch.partition() : "", batch.bucket(),
                        batch.first_offset() + static_cast<int64_t>(r), (*rows)[r].fields[0].get<int64_t>()});
      }
    }
  }
  co_await scanner->close();
  if (failure) co_return *failure;
  co_return seen;
}

// Each id once; in each bucket without a gap and, since one writer wrote them, in their order.
void expect_all(const std::vector<SeenRow>& rows, int64_t count) {
  std::set<int64_t> ids;
  std::map<model::TableBucket, const SeenRow*> last;
  for (const SeenRow& row : rows) {
    EXPECT_TRUE(ids.insert(row.id).second) << "row " << row.id << " is there twice";
    const SeenRow*& before = last[row.bucket];
    EXPECT_EQ(row.offset.value, before ? before->offset.value + 1 : 0);
    if (before) EXPECT_GT(row.id, before->id) << "in bucket " << fmt::format("{}", row.bucket);
    before = &row;
  }
  EXPECT_EQ(ids.size(), static_cast<size_t>(count));
  if (!ids.empty()) EXPECT_EQ(*ids.rbegin(), count - 1);
}

class ClientTest : public ::testing::Test {
 protected:
  struct World : ClientWorld {
    using ClientWorld::ClientWorld;
    void create(const std::string& format, bool partitioned, std::vector<std::string> bucket_keys = {}) {
      const auto table = descriptor(format, partitioned, std::move(bucket_keys));
      EXPECT_TRUE(run(admin->create_table(kTable, table, client::IfExists::kFail, until())).ok());
    }
  };
};

// Every format, with and without partitions and bucket keys.
TEST_F(ClientTest, AppendsAndScans) {
  for (const char* format : {"ARROW", "INDEXED", "COMPACTED"}) {
    for (const bool partitioned : {false, true}) {
      World w(1);
      w.create(format, partitioned, {"id"});
      ASSERT_TRUE(w.run(append(w.connection.get(), 0, 300, 0ns)).ok());
      const auto rows = w.run(scan(w.connection.get(), {}, SIZE_MAX));
      ASSERT_TRUE(rows.ok()) << rows.error().message;
      expect_all(*rows, 300);
      for (const SeenRow& row : *rows) {
        EXPECT_EQ(row.partition, !partitioned ? "" : row.id % 2 == 0 ? "even" : "odd");
      }
      const auto some =
          w.run(scan(w.connection.get(), {.from = client::Position::offset(model::Offset(10))}, SIZE_MAX));
      EXPECT_EQ(some.value().size(), 300U - (partitioned ? 6 : 3) * 10);
    }
  }
}

// The server is killed and links break while rows are written.
TEST_F(ClientTest, NothingIsLostOrDoubled) {
  uint64_t resends = 0;
  for (const uint64_t seed : seeds(12, 1000)) {
    SCOPED_TRACE(seed);
    World w(seed);
    w.create("ARROW", true);
    std::optional<Result<client::WriterTotals>> written;
    async::TaskScope scope(w.loop());
    w.loop().post([&] { scope.spawn(keep_result(append(w.connection.get(), 0, 2000, 1ms), written)); });
    w.break_things(4);
    ASSERT_TRUE(w.world.run_until([&] { return written && scope.running() == 0; }, 1h));
    ASSERT_TRUE(written->ok()) << written->error().message;
    const auto rows = w.run(scan(w.connection.get(), {}, SIZE_MAX));
    ASSERT_TRUE(rows.ok()) << rows.error().message;
    expect_all(*rows, 2000);
    resends += (*written)->resends;
    if (HasFailure()) break;
  }
  if (many_seeds()) EXPECT_GT(resends, 0U);
}

// A scan that follows sees rows and partitions that come later, also over a restart of the server.
TEST_F(ClientTest, FollowsTheLog) {
  World w(3);
  w.create("ARROW", true);
  std::optional<Result<std::vector<SeenRow>>> rows;
  async::TaskScope scope(w.loop());
  w.loop().post([&] { scope.spawn(keep_result(scan(w.connection.get(), {.follow = true}, 200), rows)); });
  w.world.run_for(1s);
  ASSERT_TRUE(w.run(append(w.connection.get(), 0, 100, 0ns)).ok());
  ASSERT_TRUE(w.server.stop().ok());
  ASSERT_TRUE(w.server.start().ok());
  ASSERT_TRUE(w.run(append(w.connection.get(), 100, 100, 1ms)).ok());
  ASSERT_TRUE(w.world.run_until([&] { return rows && scope.running() == 0; }, 1min));
  ASSERT_TRUE(rows->ok()) << rows->error().message;
  expect_all(**rows, 200);
}

// Its fetch sessions are lost with the connection or the server, at any step.
TEST_F(ClientTest, FollowsTheLogThroughFaults) {
  for (const uint64_t seed : seeds(4, 500)) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    World w(seed);
    w.create("ARROW", seed % 2 == 0, {"id"});
    std::optional<Result<std::vector<SeenRow>>> rows;
    std::optional<Result<client::WriterTotals>> written;
    async::TaskScope scope(w.loop());
    w.loop().post([&] {
      scope.spawn(keep_result(scan(w.connection.get(), {.follow = true, .bucket_bytes = 500}, 300), rows));
      scope.spawn(keep_result(append(w.connection.get(), 0, 300, 40ms), written));
    });
    w.break_things(5);
    ASSERT_TRUE(w.world.run_until([&] { return rows && written && scope.running() == 0; }, 5min));
    ASSERT_TRUE(rows->ok()) << rows->error().message;
    expect_all(**rows, 300);
  }
}

TEST_F(ClientTest, ScannersShareAConnectionAndCloseTheirSessions) {
  World w(5);
  w.create("ARROW", false, {"id"});
  const auto metric = [&w](const std::string& name) {
    return w.server.metrics().values(name).begin()->second;
  };
  std::array<std::optional<Result<std::vector<SeenRow>>>, 2> rows;
  async::TaskScope scope(w.loop());
  w.loop().post([&] {
    for (auto& one : rows) scope.spawn(keep_result(scan(w.connection.get(), {.follow = true}, 50), one));
  });
  w.world.run_for(2s);
  EXPECT_GT(metric("strom_fetch_session_bytes"), 0);
  ASSERT_TRUE(w.run(append(w.connection.get(), 0, 50, 20ms)).ok());
  ASSERT_TRUE(w.world.run_until([&] { return scope.running() == 0; }, 1min));
  for (const auto& one : rows) expect_all(one->value(), 50);
  EXPECT_EQ(metric("strom_fetch_sessions_opened_total"), 2);
  EXPECT_EQ(metric("strom_fetch_session_bytes"), 0);
}

// The rows as text, sorted; what was read for them goes to `totals`.
Task<Result<std::vector<std::string>>> read_text(Connection* connection, client::ScanOptions options,
                                                 client::ScanTotals* totals = nullptr) {
  const Deadline until = Deadline::after(connection->loop(), 1min);
  auto scanner = STROM_CO_TRY(co_await LogScanner::open(*connection, kTable, std::move(options), until));
  std::vector<std::string> rows;
  while (!scanner->finished()) {
    for (const client::LogRows& batch : STROM_CO_TRY(co_await scanner->poll(until))) {
      for (const RowValue& row : STROM_CO_TRY(batch.decode())) rows.push_back(format::debug_text(row));
    }
  }
  if (totals != nullptr) *totals = scanner->totals();
  co_await scanner->close();
  std::ranges::sort(rows);
  co_return rows;
}

// What comes before a damaged batch is read; then each poll() fails, and what is written later is not asked
// for.
TEST_F(ClientTest, StopsAtADamagedBatch) {
  World w(8);
  auto table = descriptor("ARROW", false, {});
  table.distribution->bucket_count = 1;
  ASSERT_TRUE(w.run(w.admin->create_table(kTable, table, client::IfExists::kFail, w.until())).ok());
  ASSERT_TRUE(w.run(append(w.connection.get(), 0, 500, 0ns)).ok());
  async::SimDiskImage& disk = w.server.machine().disk_image();
  const auto files = disk.files();
  const auto log = std::ranges::find_if(files, [](const std::string& file) {
    return file.starts_with("data/fluss/") && file.ends_with(".log");
  });
  ASSERT_NE(log, files.end());
  disk.flip_bit(*log, 6000, 0);
  disk.cache_miss_chance = 0;  // the server would verify a read from disk itself

  const auto read = [](Connection* connection) -> Task<Result<std::vector<Error>>> {
    const Deadline until = Deadline::after(connection->loop(), 1min);
    auto scanner = STROM_CO_TRY(
        co_await LogScanner::open(*connection, kTable, {.follow = true, .bucket_bytes = 2000}, until));
    std::vector<Error> errors;
    model::Offset next(0);
    while (errors.empty()) {
      auto batches = co_await scanner->poll(until);
      if (!batches.ok()) errors.push_back(batches.error());
      for (const client::LogRows& batch : batches.ok() ? *batches : std::vector<client::LogRows>()) {
        EXPECT_EQ(batch.first_offset(), next);
        next = next + batch.row_count();
      }
    }
    EXPECT_GT(next.value, 0);
    co_await connection->pause(1s, until);
    const uint64_t fetched = scanner->totals().bytes;
    EXPECT_TRUE((co_await append(connection, 500, 500, 0ns)).ok());
    co_await connection->pause(1s, until);
    while (errors.size() < 3) errors.push_back((co_await scanner->poll(until)).error());
    EXPECT_EQ(scanner->totals().bytes, fetched);
    co_await scanner->close();
    co_return errors;
  };
  for (const Error& error : w.run(read(w.connection.get())).value()) {
    EXPECT_EQ(error.code, ErrorCode::kCorruptRecord) << error.message;
    EXPECT_TRUE(error.message.starts_with("failed to read bucket 0 of fluss.t at offset ")) << error.message;
  }
}

// Rows from before a column was added have none in it, with the server's choice of columns and without.
TEST_F(ClientTest, ReadsOlderSchemas) {
  World w(4);
  w.create("ARROW", false);
  ASSERT_TRUE(w.run(append(w.connection.get(), 0, 1, 0ns)).ok());
  ASSERT_TRUE(w.run(w.admin->add_columns(kTable, {{"extra", DataType::integer()}}, w.until())).ok());
  using Lines = std::vector<std::string>;
  EXPECT_EQ(w.run(read_text(w.connection.get(), {})).value(), (Lines{"(0, \"even\", null)"}));
  EXPECT_EQ(w.run(read_text(w.connection.get(), {.columns = {"region"}})).value(), (Lines{"(\"even\")"}));
  EXPECT_EQ(w.run(read_text(w.connection.get(), {.columns = {"extra", "id"}})).value(), (Lines{"(null, 0)"}));
}

// Rows that match come, whatever columns are chosen and whichever schema they were written with. Of ARROW
// tables with statistics the servers send few other batches.
TEST_F(ClientTest, FiltersRows) {
  using Lines = std::vector<std::string>;
  for (const char* format : {"ARROW", "INDEXED"}) {
    World w(6);
    auto table = descriptor(format, false, {});
    table.properties.set(model::kStatisticsColumnsKey, "*");
    ASSERT_TRUE(w.run(w.admin->create_table(kTable, table, client::IfExists::kFail, w.until())).ok());
    ASSERT_TRUE(w.run(append(w.connection.get(), 0, 500, 0ns)).ok());
    ASSERT_TRUE(w.run(w.admin->add_columns(kTable, {{"extra", DataType::integer()}}, w.until())).ok());
    const model::Schema schema = w.run(w.admin->table(kTable, w.until())).value().schema;
    const auto chosen =
        format::Predicate::compare(schema, 0, format::Operator::kIn, {Value(int64_t{7}), Value(int64_t{8})})
            .value();
    const auto old = format::Predicate::compare(schema, 2, format::Operator::kIsNull).value();
    const auto both = format::Predicate::all_of({chosen, old});
    client::ScanTotals all;
    client::ScanTotals some;
    EXPECT_EQ(w.run(read_text(w.connection.get(), {}, &all)).value().size(), 500U);
    EXPECT_EQ(w.run(read_text(w.connection.get(), {.filter = both}, &some)).value(),
              (Lines{"(7, \"odd\", null)", "(8, \"even\", null)"}));
    EXPECT_EQ(w.run(read_text(w.connection.get(), {.columns = {"region"}, .filter = chosen})).value(),
              (Lines{"(\"even\")", "(\"odd\")"}));
    EXPECT_GT(all.batches, 10U);
    if (format == std::string_view("ARROW")) {
      EXPECT_LE(some.batches, 5U) << "one or two that match, and the last of each bucket";
    } else {
      EXPECT_EQ(some.batches, all.batches);
    }
  }
}

// A filter for another table is refused, not applied to columns that it does not know.
TEST_F(ClientTest, RefusesForeignFilters) {
  World w(7);
  w.create("ARROW", false);
  const model::Schema other = model::SchemaBuilder().column("id", DataType::string()).build().value();
  const auto filter = format::Predicate::compare(other, 0, format::Operator::kEqual, {Value("7")}).value();
  EXPECT_EQ(w.run(read_text(w.connection.get(), {.filter = filter})).code(),
            ErrorCode::kInvalidColumnProjection);
}

// A server that does not come back ends the writer with what is known: how many rows are in doubt, and why.
TEST_F(ClientTest, GivesUp) {
  World w(5);
  w.create("ARROW", false);
  std::optional<Result<client::WriterTotals>> written;
  async::TaskScope scope(w.loop());
  w.loop().post([&] { scope.spawn(keep_result(append(w.connection.get(), 0, 500, 10ms), written)); });
  w.world.run_for(1s);
  w.server.crash(async::Crash::kProcess);
  ASSERT_TRUE(w.world.run_until([&] { return written && scope.running() == 0; }, 1h));
  ASSERT_FALSE(written->ok());
  EXPECT_NE(written->error().message.find("rows of fluss.t were not acknowledged"), std::string::npos)
      << written->error().message;
}

// The deadline falls on each phase of the last attempt in turn.
TEST_F(ClientTest, AnAttemptThatTheDeadlineCutsShortKeepsTheReason) {
  World w(9);
  w.create("ARROW", false);
  w.server.crash(async::Crash::kProcess);
  int cut_short = 0;
  for (auto patience = 200'000us; patience < 400'000us; patience += 100us) {
    const auto offsets = w.run(w.admin->offsets({kTable, std::nullopt}, client::Position::latest(),
                                                Deadline::after(w.loop(), patience)));
    ASSERT_FALSE(offsets.ok());
    ASSERT_TRUE(offsets.error().message.contains("refused")) << offsets.error().message;
    cut_short += offsets.error().message.contains("the previous attempt failed") ? 1 : 0;
  }
  EXPECT_GT(cut_short, 0);
}

// Each of its retries begins with a request for metadata, which the deadline may cut short.
TEST(ClientLookups, OfAnOfflineBucketKeepTheReasonWheneverTheyTimeOut) {
  KeyedCluster site(1, {}, 1);
  async::SimWorld& world = site.world();
  const auto runtime = world.add_machine("reader").boot();
  async::EventLoop& loop = runtime->loop(0);
  const auto after = [&](async::Duration patience) { return Deadline::after(loop, patience); };
  const client::ConnectionOptions options{.servers = {{"coordinator", 9123}}};
  const auto connection =
      run(world, loop, client::Connection::open(*runtime, loop, options, after(1min))).value();
  const auto lookuper =
      run(world, loop, client::Lookuper::open(*connection, site.path(), {}, after(1min))).value();
  site.server(site.leader()).crash(async::Crash::kProcess);
  ASSERT_FALSE(run(world, loop, lookuper->lookup({{1}}, after(1min))).ok());
  int cut_short = 0;
  for (auto patience = 200'000us; patience < 400'000us; patience += 100us) {
    const std::string message = run(world, loop, lookuper->lookup({{1}}, after(patience))).error().message;
    EXPECT_TRUE(message.contains("refused")) << message;
    cut_short += message.contains("the previous attempt failed") ? 1 : 0;
  }
  EXPECT_GT(cut_short, 0);
  run(world, loop, lookuper->close());
  run(world, loop, connection->close());
}

}  // namespace
}  // namespace strom::sim

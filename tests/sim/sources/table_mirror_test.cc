// The writer of a mirrored table against whole servers: merge engines, partitions, and the promotion.
#include <gtest/gtest.h>

#include "client/upsert_writer.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sources/mirror_pipeline.h"

namespace strom::sim {
namespace {

using async::Task;
using namespace std::chrono_literals;

// The world's table as the target of a mirror with one source bucket.
struct MirroredTarget {
  MirroredTarget(SourceWorld& in, const model::Properties& properties,
                 std::vector<std::string> partition_keys = {})
      : w(in), pipeline(in, in.path, false) {
    const std::string* engine = properties.find(model::kMergeEngineKey);
    const bool sums = engine != nullptr && *engine == "aggregation";
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int())
        .column("value", model::DataType::big_int(), std::nullopt,
                sums ? std::optional(model::AggFunction{"sum", {}}) : std::nullopt)
        .column("note", model::DataType::string());
    std::vector<std::string> key = partition_keys;
    key.emplace_back("id");
    if (w.shape.keyed) schema.primary_key(key);
    model::TableDescriptor table{.schema = schema.build().value(),
                                 .partition_keys = std::move(partition_keys),
                                 .distribution = model::Distribution{w.shape.buckets, {"id"}}};
    for (const auto& [name, value] : properties)
      (model::is_table_property(name) ? table.properties : table.custom_properties).set(name, value);
    w.run(client::Admin(w.connection()).drop_table(w.path, client::IfMissing::kFail, w.until())).value();
    w.watch(pipeline.create_target(std::move(table)).table_id);
  }

  Result<client::SourceWriter*> open(client::SourceWriterOptions options = {}) {
    options.mirror = client::SourceMirror{.pipeline = pipeline.number()};
    return w.open(std::move(options));
  }
  static model::SourcePoint at(int64_t position) { return {{}, model::SourcePosition(position)}; }
  Status write(client::SourceWriter& writer, int64_t position, const format::RowValue& row) {
    STROM_TRY(
        w.call([&] { return position == 0 ? writer.copy(at(0), row) : writer.write(at(position), row); }));
    return w.run(writer.flush(w.until()));
  }

  SourceWorld& w;
  MirrorPipeline pipeline;
};

Task<Status> upsert_as_client(SourceWorld* w, format::RowValue row) {
  const auto writer =
      STROM_CO_TRY(co_await client::UpsertWriter::open(w->connection(), w->path, {}, w->until()));
  Status written = co_await writer->upsert(std::move(row), w->until());
  if (written.ok()) written = co_await writer->flush(w->until());
  co_await writer->close();
  co_return written;
}

TEST(MirroredTables, TheMirrorOverwritesAndClientsMergeAfterThePromotion) {
  struct Engine {
    model::Properties properties;
    std::vector<int64_t> history;  // of row 1
  };
  const std::string engine(model::kMergeEngineKey);
  for (const Engine& one : std::vector<Engine>{
           {{{engine, "first_row"}}, {5, 3, 5}},
           {{{engine, "versioned"}, {std::string(model::kMergeVersionColumnKey), "value"}}, {5, 5, 3, 5, 6}},
           {{{engine, "aggregation"}}, {5, 5, 3, 5, 9, 15}},
           {{{"fields.value.sequence-group", "note"}}, {5, 5, 3, 5, 6}},
           {{{std::string(model::kDeleteBehaviorKey), "disable"}}, {5, 5, 3, 5, 4, 6}}}) {
    SCOPED_TRACE(one.properties.begin()->second);
    SourceWorld w(1, {.buckets = 2});
    MirroredTarget target(w, one.properties);
    client::SourceWriter& writer = *target.open().value();
    int64_t position = 0;
    for (const int64_t value : {5, 5, 3, 5}) target.write(writer, position++, source_row(1, value)).value();
    target.write(writer, position++, source_row(2, 7)).value();
    w.call([&] { return writer.remove(MirroredTarget::at(position++), source_row(2, 0)); }).value();
    w.run(writer.flush(w.until())).value();

    const Status refused = w.run(upsert_as_client(&w, source_row(1, 9)));
    ASSERT_EQ(refused.code(), ErrorCode::kInvalidTable);
    EXPECT_TRUE(refused.error().message.contains("strom ingest promote move")) << refused.error().message;
    EXPECT_EQ(target.write(*w.open().value(), 50, source_row(1, 9)).code(), ErrorCode::kInvalidTable);

    target.pipeline.promote();
    EXPECT_EQ(target.write(writer, position, source_row(1, 8)).code(), client::kSourceFenced);
    EXPECT_EQ(target.open().code(), client::kSourceFenced);
    for (const int64_t value : {4, 6}) w.run(upsert_as_client(&w, source_row(1, value))).value();
    EXPECT_EQ(w.histories(), (SourceWorld::Histories{{1, one.history}, {2, {7, SourceWorld::kDeleted}}}));
  }
}

TEST(MirroredTables, PartitionsComeAndGoWithCheckpointsOfTheirOwn) {
  for (const bool keyed : {true, false}) {
    SourceWorld w(1, {.buckets = 2, .keyed = keyed});
    MirroredTarget target(w, {}, {"note"});
    std::map<std::string, client::TablePositions> checkpoints;
    for (const char* name : {"a", "b", "a"}) {
      client::SourceWriterOptions options{.partition = name};
      if (checkpoints.contains(name)) options.checkpoint = checkpoints.at(name);
      client::SourceWriter& writer = *target.open(std::move(options)).value();
      target.write(writer, 1, source_row(1, 1, name)).value();
      const std::string text = w.run(writer.checkpoint(w.until())).value().to_compact_text();
      checkpoints[name] = client::TablePositions::parse(text).value();
    }
    EXPECT_EQ(w.logged_rows().size(), 2U);
    EXPECT_EQ(target.open().code(), ErrorCode::kInvalidTable);

    client::Admin user(w.connection());
    client::Admin mirror(w.connection(), target.pipeline.number());
    const auto drop = [&](client::Admin& admin, const char* name) {
      return w.run(admin.drop_partition(w.path, {{{"note", name}}}, client::IfMissing::kFail, w.until()))
          .code();
    };
    client::SourceWriter& stale = *target.open({.partition = "a"}).value();
    EXPECT_EQ(drop(user, "a"), ErrorCode::kInvalidTable);
    EXPECT_EQ(drop(mirror, "a"), ErrorCode::kNone);
    const client::SourceWriterOptions resumed{.checkpoint = checkpoints.at("a"), .partition = "a"};
    EXPECT_EQ(target.open(resumed).code(), ErrorCode::kPartitionNotExists);
    target.write(*target.open({.partition = "a"}).value(), 1, source_row(1, 7, "a")).value();
    EXPECT_EQ(target.open(resumed).code(), ErrorCode::kPartitionNotExists);
    EXPECT_EQ(target.write(stale, 2, source_row(1, 8, "a")).code(), ErrorCode::kPartitionNotExists);

    EXPECT_EQ(w.run(user.set_bucket_count(w.path, 3, w.until())).code(), ErrorCode::kInvalidTable);
    target.pipeline.promote();
    EXPECT_EQ(drop(mirror, "b"), client::kSourceFenced);
    EXPECT_EQ(w.run(mirror.set_bucket_count(w.path, 3, w.until())).code(), client::kSourceFenced);
    EXPECT_EQ(drop(user, "b"), ErrorCode::kNone);
    EXPECT_EQ(w.logged_rows(), std::vector{source_row(1, 7, "a")});
  }
}

// Gives the keys their positions as values, in turn, until the writer fails. It replays from the start.
Task<Status> mirror_until_refused(MirroredTarget* target, client::Connection* connection) {
  const auto deadline = async::Deadline::after(connection->loop(), 20min);
  Status written;
  do {
    client::SourceWriterOptions options{.mirror =
                                            client::SourceMirror{.pipeline = target->pipeline.number()}};
    const auto writer =
        STROM_CO_TRY(co_await client::SourceWriter::open(*connection, target->w.path, options, deadline));
    written = Status();
    for (int64_t position = 1; written.ok(); ++position) {
      written = writer->write(MirroredTarget::at(position), source_row(position % 6, position));
      co_await connection->pause(20ms, deadline);
    }
    co_await writer->close();
  } while (written.code() == client::kSourceMustReplay);
  co_return written;
}

// The worker runs or is paused through the promotion, while a leader is down, hung or healthy.
TEST(MirroredTables, NoBatchOfTheMirrorFollowsAClientsWrite) {
  constexpr int64_t kClientValue = 1'000'000;
  for (const uint64_t seed : seeds(4, 60)) {
    SCOPED_TRACE(run_again(seed));
    SourceWorld w(seed, {.servers = 3, .buckets = 3});
    MirroredTarget target(w, {});
    SourceWorld::Client& worker = w.add_client();
    async::TaskScope scope(worker.connection->loop());
    std::optional<Status> ended;
    scope.loop().post(
        [&] { scope.spawn(keep_result(mirror_until_refused(&target, worker.connection.get()), ended)); });
    w.world.run_for(Millis(1000 + (w.world.random() % 500)));
    if (seed % 2 == 0) worker.machine->pause();
    SimServer& server = w.cluster.tablet_server(w.cluster.leadership(w.bucket(0))->leader.value);
    if (seed % 3 == 0) server.crash(async::Crash::kProcess);
    if (seed % 3 == 1) server.pause();
    w.world.run_for(seed % 3 == 1 ? 30s : 3s);
    target.pipeline.promote();
    if (seed % 3 == 0) server.start().value();
    server.resume();
    for (int64_t id = 0; id < 6; ++id) {
      w.run(upsert_as_client(&w, source_row(id, kClientValue))).value();
      worker.machine->resume();
    }
    ASSERT_TRUE(w.world.run_until([&] { return ended && scope.running() == 0; }, 10min));
    EXPECT_EQ(ended->code(), client::kSourceFenced);
    w.settle();
    const SourceWorld::Histories histories = w.histories();
    EXPECT_EQ(histories.size(), 6U);
    for (const auto& [id, values] : histories) {
      std::vector<int64_t> expected;
      for (int64_t value = id == 0 ? 6 : id; expected.size() + 1 < values.size(); value += 6)
        expected.push_back(value);
      expected.push_back(kClientValue);
      EXPECT_EQ(values, expected);
      EXPECT_GT(values.size(), 1U);
    }
  }
}

}  // namespace
}  // namespace strom::sim

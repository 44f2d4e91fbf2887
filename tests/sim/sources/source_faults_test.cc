// Workers copy a table and then replay the same changes at once, from a shared checkpoint, while they are
// paused and while leaders die, hang and lose power. The log must hold each change once and in order.
#include <gtest/gtest.h>

#include "client/lookuper.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sources/mirror_pipeline.h"
#include "tests/sim/sources/source_world.h"

namespace strom::sim {
namespace {

using async::Task;
using client::SourceWriter;
using namespace std::chrono_literals;

constexpr int64_t kSourceCount = 2;
constexpr int64_t kKeysPerSource = 12;

struct SourceStep {
  enum class Kind : uint8_t { kWrite, kUpdate, kRemove, kReplace, kCopy };
  Kind kind;
  model::SourcePoint at;
  int64_t id;
  int64_t value = 0;
  int64_t old_id = 0;
};

struct SimPipeline {
  explicit SimPipeline(SourceWorld& in) : w(in) {
    for (int64_t id = 0; w.shape.keyed && id < kSourceCount * kKeysPerSource; ++id) {
      steps.push_back(
          {SourceStep::Kind::kCopy, {model::SourceId(static_cast<int32_t>(id / kKeysPerSource)), {}}, id});
      expected[id].push_back(0);
    }
  }
  int64_t below(int64_t bound) {
    return static_cast<int64_t>(w.world.random() % static_cast<uint64_t>(bound));
  }

  void add_change() {
    using enum SourceStep::Kind;
    const model::SourceId source(static_cast<int32_t>(below(kSourceCount)));
    // Large gaps change the part of the position that is in the writer ID.
    last[source].value += 1 + below(w.world.chance(0.05) ? int64_t{1} << 33 : 3);
    const int64_t first = source.value * kKeysPerSource;
    const SourceStep step{static_cast<SourceStep::Kind>(below(w.shape.keyed ? 4 : 1)),
                          {source, last[source]},
                          first + below(kKeysPerSource),
                          std::ssize(steps) + 1,
                          first + below(kKeysPerSource)};
    if ((step.kind == kRemove || step.kind == kReplace) &&
        expected[step.old_id].back() != SourceWorld::kDeleted)
      expected[step.old_id].push_back(SourceWorld::kDeleted);
    if (step.kind != kRemove) expected[step.id].push_back(step.value);
    steps.push_back(step);
  }

  SourceWorld& w;
  std::vector<SourceStep> steps;
  std::map<model::SourceId, model::SourcePosition> last;
  SourceWorld::Histories expected;
  bool growing = true;
  size_t checkpointed = 0;  // steps
  std::optional<client::TablePositions> checkpoint;
  std::optional<client::SourceMirror> mirror;
  int replays = 0;
  uint64_t skipped = 0;
};

Status apply_step(SourceWriter& writer, const SourceStep& step) {
  using enum SourceStep::Kind;
  constexpr std::array<int32_t, 2> kWithoutNote{0, 1};
  const format::RowValue row = source_row(step.id, step.value);
  if (step.kind == kUpdate) return writer.update(step.at, source_row(step.id, step.value, {}), kWithoutNote);
  if (step.kind == kRemove) return writer.remove(step.at, source_row(step.old_id, 0));
  if (step.kind == kReplace) return writer.replace(step.at, source_row(step.old_id, 0), row);
  return step.kind == kCopy ? writer.copy(step.at, row) : writer.write(step.at, row);
}

Task<Status> replay_steps(SimPipeline* pipeline, client::Connection* connection, SourceWriter* writer,
                          size_t next) {
  const auto deadline = async::Deadline::after(connection->loop(), 20min);
  while (pipeline->growing || next < pipeline->steps.size()) {
    if (next == pipeline->steps.size() || pipeline->w.world.chance(0.1)) {
      co_await connection->pause(Millis(pipeline->below(100)), deadline);
      for (int i = 0; i < 3 && pipeline->growing && next + 3 > pipeline->steps.size(); ++i)
        pipeline->add_change();
      continue;
    }
    if (writer->full()) STROM_CO_TRY(co_await writer->wait_for_room(deadline));
    STROM_CO_TRY(apply_step(*writer, pipeline->steps[next++]));
    if (!pipeline->w.world.chance(0.03)) continue;
    const client::TablePositions stored = STROM_CO_TRY(co_await writer->checkpoint(deadline));
    if (next <= pipeline->checkpointed) continue;
    pipeline->checkpointed = next;
    pipeline->checkpoint =
        client::TablePositions::parse(pipeline->mirror ? stored.to_compact_text() : stored.to_text()).value();
  }
  STROM_CO_TRY(co_await writer->checkpoint(deadline));
  co_return Status();
}

Task<Status> run_source_worker(SimPipeline* pipeline, client::Connection* connection) {
  while (true) {
    const size_t from = pipeline->checkpointed;
    client::SourceWriterOptions options{.checkpoint = pipeline->checkpoint,
                                        .memory = client::make_source_memory(connection->loop(), 4000),
                                        .batch_bytes = static_cast<size_t>(pipeline->below(600)),
                                        .linger = Millis(pipeline->below(200)),
                                        .mirror = pipeline->mirror};
    const auto writer = STROM_CO_TRY(co_await SourceWriter::open(
        *connection, pipeline->w.path, std::move(options), async::Deadline::after(connection->loop(), 5min)));
    const Status done = co_await replay_steps(pipeline, connection, writer.get(), from);
    pipeline->skipped += writer->totals().rows_skipped;
    co_await writer->close();
    if (done.code() != client::kSourceMustReplay) co_return done;
    ++pipeline->replays;
  }
}

void inject_source_fault(SimPipeline& pipeline) {
  SourceWorld& w = pipeline.w;
  const int64_t kind = pipeline.below(4);
  if (kind == 0) {
    const size_t before = pipeline.checkpointed;
    if (w.world.chance(0.5)) w.world.run_until([&] { return pipeline.checkpointed > before; }, 2s);
    return w.lose_power();
  }
  SimServer& leader = w.cluster.tablet_server(w.cluster.leadership(w.bucket(0))->leader.value);
  if (kind == 1) {
    leader.pause();
    w.world.run_for(Millis(pipeline.below(6000)));
    leader.resume();
  } else {
    leader.crash(kind == 2 ? async::Crash::kProcess : async::Crash::kPowerLoss);
    w.world.run_for(Millis(pipeline.below(1000)));
    leader.start().value();
  }
  w.settle();
}

void run_source_faults(SimPipeline& pipeline, size_t workers) {
  SourceWorld& w = pipeline.w;
  std::vector<SourceWorld::Client*> clients(workers);
  std::deque<async::TaskScope> scopes;
  std::vector<std::optional<Status>> results(workers);
  for (size_t i = 0; i < workers; ++i) {
    clients[i] = &w.add_client();
    scopes.emplace_back(clients[i]->connection->loop()).loop().post([&, i] {
      scopes[i].spawn(keep_result(run_source_worker(&pipeline, clients[i]->connection.get()), results[i]));
    });
  }
  for (int fault = 0; fault < 4; ++fault) {
    w.world.run_for(Millis(pipeline.below(700)));
    if (w.world.chance(0.4)) clients[0]->machine->pause();
    inject_source_fault(pipeline);
    if (w.world.chance(0.6)) clients[0]->machine->resume();
  }
  clients[0]->machine->resume();
  pipeline.growing = false;
  for (size_t i = 0; i < workers; ++i) {
    ASSERT_TRUE(w.world.run_until([&] { return results[i] && scopes[i].running() == 0; }, 30min));
    EXPECT_TRUE(results[i]->ok()) << results[i]->error().message;
  }
}

// After an unclean election, a bucket may continue at a KV snapshot without the earlier changelog. This fills
// in that part, and checks each row's final value by a lookup instead.
void restore_skipped_changelog(SimPipeline& pipeline, SourceWorld::Histories& found) {
  SourceWorld& w = pipeline.w;
  const auto lookuper = w.run(client::Lookuper::open(w.connection(), w.path, {}, w.until())).value();
  for (const auto& [id, values] : pipeline.expected) {
    const auto row = w.run(lookuper->lookup({{id}}, w.until())).value();
    EXPECT_EQ(row ? row->fields[1].get<int64_t>() : SourceWorld::kDeleted, values.back()) << id;
    std::vector<int64_t>& logged = found[id];
    if (logged.size() < values.size())
      logged.insert(logged.begin(), values.begin(), values.end() - std::ssize(logged));
  }
  w.run(lookuper->close());
}

// Replaces the world's table with the target of a mirror. Its merge engine would add the values up.
client::SourceMirror mirror_into_sums(SourceWorld& w) {
  MirrorPipeline mirror(w, w.path, false);
  client::Admin admin(w.connection());
  model::TableDescriptor table = w.run(admin.table(w.path, w.until())).value().descriptor();
  if (w.shape.keyed) {
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int())
        .column("value", model::DataType::big_int(), std::nullopt, model::AggFunction{"sum", {}})
        .column("note", model::DataType::string());
    table.schema = schema.primary_key({"id"}).build().value();
    table.properties = {{std::string(model::kMergeEngineKey), "aggregation"}};
  }
  w.run(admin.drop_table(w.path, client::IfMissing::kFail, w.until())).value();
  w.watch(mirror.create_target(std::move(table)).table_id);
  return {.pipeline = mirror.number(), .source_buckets = kSourceCount};
}

TEST(SourceFaults, EachChangeIsLoggedOnceAndInOrder) {
  int replays = 0;
  uint64_t skipped = 0;
  for (const uint64_t seed : seeds(10, 200)) {
    SCOPED_TRACE(run_again(seed));
    SourceWorld w(seed, {.servers = 3,
                         .buckets = 3,
                         .keyed = seed % 4 != 0,
                         .remote = seed % 5 == 0,
                         .segment_bytes = seed % 5 < 2 ? "4kb" : "1024m"});
    SimPipeline pipeline(w);
    if (seed % 7 < 3) pipeline.mirror = mirror_into_sums(w);
    run_source_faults(pipeline, 1 + seed % 3);
    SourceWorld::Histories found = w.histories();
    // A row may be copied repeatedly, but only before its first change.
    for (auto& [id, values] : found) {
      while (values.size() > 1 && values[0] == 0 && values[1] == 0) values.erase(values.begin());
    }
    if (w.shape.keyed && w.shape.remote) restore_skipped_changelog(pipeline, found);
    EXPECT_EQ(found, pipeline.expected);
    replays += pipeline.replays;
    skipped += pipeline.skipped;
  }
  if (!many_seeds()) return;
  EXPECT_GT(replays, 0);
  EXPECT_GT(skipped, 0U);
}

}  // namespace
}  // namespace strom::sim

// Writers mirror a source's partitions with holes and gaps into a topic, while they are paused and while
// leaders die, hang and lose power. The topic must have the source's records at the source's offsets, keep
// what the source has, and take no batch of the mirror after its promotion.
#include <gtest/gtest.h>

#include "client/log_scanner.h"
#include "client/topic_writer.h"
#include "kafka/batch_builder.h"
#include "model/topic.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sources/mirror_pipeline.h"

namespace strom::sim {
namespace {

using async::Task;
using client::TopicWriter;
using model::BucketId;
using model::Offset;
using namespace std::chrono_literals;

constexpr int64_t kMirrorDayMs = 24LL * 60 * 60 * 1000;

// The timestamps of a partition's records, by offset.
using TimesByOffset = std::map<int64_t, int64_t>;

Buffer mirrored_batch(Offset base, const TimesByOffset& records) {
  kafka::BatchBuilder builder({.base_offset = base});
  const Buffer value(100, 'v');
  for (const auto& [offset, time] : records)
    builder.add({.offset = Offset(offset), .timestamp = time, .value = ByteView(value)});
  return std::move(builder).finish();
}

Task<std::vector<TimesByOffset>> scan_mirrored_topic(SourceWorld* w, model::TablePath path) {
  auto scanner = (co_await client::LogScanner::open(w->connection(), path, {}, w->until())).value();
  std::vector<TimesByOffset> partitions(static_cast<size_t>(scanner->table().bucket_count));
  while (!scanner->finished()) {
    const std::vector<client::LogRows> batches = (co_await scanner->poll(w->until())).value();
    for (const client::LogRows& batch : batches) {
      int64_t offset = batch.first_offset().value;
      const std::vector<format::RowValue> rows = batch.decode().value();
      for (const format::RowValue& row : rows) {
        TimesByOffset& times = partitions[static_cast<size_t>(batch.bucket().bucket.value)];
        EXPECT_TRUE(times.emplace(offset++, row.fields[2].get<format::Timestamp>().millis).second);
      }
    }
  }
  co_await scanner->close();
  co_return partitions;
}

struct MirroredTopic {
  MirroredTopic(SourceWorld& in, const std::vector<Offset>& starts, const model::Properties& properties = {})
      : w(in), pipeline(in, path, true) {
    model::TableDescriptor descriptor = model::topic_descriptor(path.table);
    descriptor.distribution = model::Distribution{static_cast<int32_t>(starts.size())};
    for (const auto& [key, value] : properties) descriptor.properties.set(key, value);
    client::set_start_offsets(descriptor.properties, starts);
    id = pipeline.create_target(std::move(descriptor)).table_id;
    w.watch(id);
  }
  MirroredTopic(const MirroredTopic&) = delete;
  MirroredTopic& operator=(const MirroredTopic&) = delete;
  ~MirroredTopic() {
    for (const auto& writer : writers) w.run(writer->close());
  }

  TopicWriter& open(bool ages_by_arrival = false) {
    const client::TopicWriterOptions options{.mirror = pipeline.number(), .ages_by_arrival = ages_by_arrival};
    return *writers.emplace_back(w.run(TopicWriter::open(w.connection(), path, options, w.until())).value());
  }
  // Each record is a batch of its own.
  Status write(TopicWriter& writer, int32_t bucket, const TimesByOffset& records) {
    for (const auto& record : records) {
      const Buffer batch = mirrored_batch(Offset(record.first), {record});
      STROM_TRY(w.call([&] { return writer.write(BucketId(bucket), batch); }));
    }
    return w.run(writer.flush(w.until()));
  }
  std::vector<TimesByOffset> scan() { return w.run(scan_mirrored_topic(&w, path)); }
  int64_t now() { return w.connection().runtime().clock().wall_ms(); }

  // Runs the retention check of bucket 0 on the first server, as of a later time.
  void expire(int64_t later_ms) {
    const server::Services& services = w.cluster.tablet_server(0).server().services();
    const auto check = [bucket = w.bucket(0),
                        at = model::Timestamp(now() + later_ms)](server::TabletShard& shard) {
      return shard.replicas.find(bucket).value()->expire_segments(at, false);
    };
    run(w.world, services.loop(), services.tablet(services.owner(w.bucket(0)), check, Status())).value();
  }

  SourceWorld& w;
  const model::TablePath path{"kafka", "events"};
  MirrorPipeline pipeline;
  model::TableId id;
  std::vector<std::unique_ptr<TopicWriter>> writers;
};

// A source whose partitions grow while workers read them.
struct GrowingPartitions {
  int64_t below(int64_t bound) { return static_cast<int64_t>(world.random() % static_cast<uint64_t>(bound)); }
  void grow() {
    const auto partition = static_cast<size_t>(below(std::ssize(ends)));
    if (world.chance(0.3)) ends[partition].value += below(world.chance(0.1) ? int64_t{1} << 33 : 4);
    if (world.chance(0.8)) records[partition][ends[partition].value++] = below(2'000'000'000'000);
  }

  async::SimWorld& world;
  std::vector<Offset> ends;
  std::vector<TimesByOffset> records = std::vector<TimesByOffset>(ends.size());
  bool growing = true;
  std::vector<Offset> checkpoint = ends;
  int replays = 0;
};

// Workers cut their batches at different offsets.
Status write_next_mirrored(GrowingPartitions& source, TopicWriter& writer, BucketId bucket) {
  const auto partition = static_cast<size_t>(bucket.value);
  auto next = source.records[partition].lower_bound(writer.end(bucket).value);
  if (next == source.records[partition].end()) return writer.skip_to(bucket, source.ends[partition]);
  const int64_t base = next->first - writer.end(bucket).value < 100 ? writer.end(bucket).value : next->first;
  TimesByOffset batch;
  for (int64_t left = 1 + source.below(4);
       left > 0 && next != source.records[partition].end() && next->first - base < 1000; --left)
    batch.insert(*next++);
  return writer.write(bucket, mirrored_batch(Offset(base), batch));
}

Task<Status> mirror_partitions(GrowingPartitions* source, client::Connection* connection,
                               TopicWriter* writer) {
  const auto deadline = async::Deadline::after(connection->loop(), 20min);
  for (bool is_last = false; !is_last;) {
    is_last = !source->growing;
    for (int i = 0; i < 4 && source->growing; ++i) source->grow();
    for (BucketId bucket(0); bucket.value < writer->bucket_count(); ++bucket.value) {
      while (writer->end(bucket) < source->ends[static_cast<size_t>(bucket.value)]) {
        STROM_CO_TRY(write_next_mirrored(*source, *writer, bucket));
        if (writer->full()) STROM_CO_TRY(co_await writer->wait_for_room(deadline));
      }
    }
    co_await connection->pause(Millis(source->below(200)), deadline);
    if (!is_last && !source->world.chance(0.1)) continue;
    const std::vector<Offset> ends = STROM_CO_TRY(co_await writer->checkpoint(deadline));
    for (size_t i = 0; i < ends.size(); ++i) source->checkpoint[i] = std::max(source->checkpoint[i], ends[i]);
  }
  co_return Status();
}

Task<Status> run_topic_worker(GrowingPartitions* source, MirroredTopic* topic,
                              client::Connection* connection) {
  while (true) {
    const std::vector<Offset> fsynced = source->checkpoint;
    client::TopicWriterOptions options{.mirror = topic->pipeline.number(),
                                       .memory = client::make_source_memory(connection->loop(), 8000)};
    const auto writer = STROM_CO_TRY(co_await TopicWriter::open(
        *connection, topic->path, std::move(options), async::Deadline::after(connection->loop(), 5min)));
    // A leader that was replaced may tell an old end, but no checkpoint does.
    const Result<std::vector<Offset>> ends =
        co_await writer->checkpoint(async::Deadline::after(connection->loop(), 5min));
    for (size_t i = 0; ends.ok() && i < fsynced.size(); ++i) EXPECT_GE((*ends)[i], fsynced[i]);
    const Status done = co_await mirror_partitions(source, connection, writer.get());
    co_await writer->close();
    if (done.code() != client::kSourceMustReplay) co_return done;
    ++source->replays;
  }
}

void inject_mirror_fault(SourceWorld& w, GrowingPartitions& source) {
  const int64_t kind = source.below(4);
  if (kind == 0) return w.lose_power();
  SimServer& leader = w.cluster.tablet_server(w.cluster.leadership(w.bucket(0))->leader.value);
  if (kind == 1) {
    leader.pause();
    w.world.run_for(Millis(source.below(6000)));
    leader.resume();
  } else {
    leader.crash(kind == 2 ? async::Crash::kProcess : async::Crash::kPowerLoss);
    w.world.run_for(Millis(source.below(1000)));
    leader.start().value();
  }
  w.settle();
}

void mirror_under_faults(MirroredTopic& topic, GrowingPartitions& source, size_t workers) {
  SourceWorld& w = topic.w;
  std::vector<SourceWorld::Client*> clients(workers);
  std::deque<async::TaskScope> scopes;
  std::vector<std::optional<Status>> results(workers);
  for (size_t i = 0; i < workers; ++i) {
    clients[i] = &w.add_client();
    scopes.emplace_back(clients[i]->connection->loop()).loop().post([&, i] {
      scopes[i].spawn(
          keep_result(run_topic_worker(&source, &topic, clients[i]->connection.get()), results[i]));
    });
  }
  for (int fault = 0; fault < 4; ++fault) {
    w.world.run_for(Millis(source.below(700)));
    if (w.world.chance(0.4)) clients[0]->machine->pause();
    inject_mirror_fault(w, source);
    if (w.world.chance(0.6)) clients[0]->machine->resume();
  }
  clients[0]->machine->resume();
  source.growing = false;
  for (size_t i = 0; i < workers; ++i) {
    ASSERT_TRUE(w.world.run_until([&] { return results[i] && scopes[i].running() == 0; }, 30min));
    EXPECT_TRUE(results[i]->ok()) << results[i]->error().message;
  }
}

TEST(MirroredTopics, RecordsKeepTheirOffsetsThroughFaultsAndThePromotion) {
  int replays = 0;
  for (const uint64_t seed : seeds(4, 100)) {
    SCOPED_TRACE(run_again(seed));
    SourceWorld w(seed, {.servers = 3,
                         .buckets = 3,
                         .keyed = false,
                         .remote = seed % 4 == 0,
                         .segment_bytes = seed % 4 < 2 ? "4kb" : "1024m"});
    GrowingPartitions source{w.world, {Offset(0), Offset(17), Offset(int64_t{5} << 31)}};
    MirroredTopic topic(w, source.ends);
    mirror_under_faults(topic, source, 1 + seed % 2);
    EXPECT_EQ(topic.scan(), source.records);
    EXPECT_EQ(source.checkpoint, source.ends);
    replays += source.replays;

    TopicWriter& late = topic.open();
    const model::ShardOffsets ends = topic.pipeline.promote();
    for (int32_t id = 0; id < 3; ++id)
      EXPECT_EQ(ends.at(model::shard_name(id)), source.ends[static_cast<size_t>(id)].value);
    EXPECT_EQ(topic.write(late, 0, {{source.ends[0].value, 1}}).code(), client::kSourceFenced);
    // Nothing holds the old records back any more, so only the end is certain.
    EXPECT_EQ(topic.open().end(BucketId(0)), source.ends[0]);
  }
  if (many_seeds()) {
    EXPECT_GT(replays, 0);
  }
}

TEST(MirroredTopics, AddedUnusedAndRebuiltBucketsBeginAtTheSourcesStart) {
  SourceWorld w(1, {.servers = 2, .buckets = 2, .keyed = false});
  MirroredTopic topic(w, {Offset(0), Offset(0)});
  TopicWriter& writer = topic.open();
  topic.write(writer, 0, {{0, 1}}).value();
  const int64_t far = int64_t{3} << 31;
  const std::vector starts{Offset(9), Offset(far), Offset(int64_t{1} << 61), Offset(0)};
  w.run(writer.add_buckets(starts, w.until())).value();
  w.run(writer.add_buckets(starts, w.until())).value();
  std::vector<TimesByOffset> expected{{{0, 1}, {1, 2}}, {{far, 3}}, {{starts[2].value, 4}}, {{0, 5}}};
  for (int32_t id = 0; id < 4; ++id) {
    const auto last = *expected[static_cast<size_t>(id)].rbegin();
    EXPECT_EQ(writer.end(BucketId(id)), Offset(last.first));
    topic.write(writer, id, {last}).value();
  }
  EXPECT_EQ(topic.scan(), expected);

  // Each server rebuilds its replicas from the other's, which in the end are rebuilt ones too.
  for (int32_t id = 0; id < 2; ++id) {
    SimServer& server = w.cluster.tablet_server(id);
    server.crash(async::Crash::kProcess);
    server.machine().boot()->disk().remove_all("data/kafka").value();
    server.start().value();
    w.world.run_for(10s);
    w.settle();
  }
  expected[2][starts[2].value + 1] = 6;
  topic.write(topic.open(), 2, {*expected[2].rbegin()}).value();
  EXPECT_EQ(topic.scan(), expected);
}

TEST(MirroredTopics, ADisklessBucketWithAStartOffsetSurvivesTheLossOfItsCache) {
  SourceWorld w(1, {.keyed = false, .remote = true});
  const int64_t start = (int64_t{1} << 32) + 5;
  MirroredTopic topic(w, {Offset(start)}, {{std::string(model::kStorageKey), "object"}});
  TimesByOffset expected;
  for (int64_t round = 0; round < 3; ++round) {
    const TimesByOffset::value_type record{start + (2 * round), 1};
    topic.write(topic.open(), 0, {record}).value();
    expected.insert(record);
    w.world.run_for(std::chrono::seconds(round * 40));
    SimServer& server = w.cluster.tablet_server(0);
    server.crash(async::Crash::kProcess);
    server.machine().boot()->disk().remove_all("data/kafka").value();
    server.start().value();
    EXPECT_EQ(topic.scan().at(0), expected);
  }
  EXPECT_LT(w.cluster.leadership(w.bucket(0))->loss_epoch.value, 0);
}

// Each batch has a segment of its own, and the TTL is seven days.
TEST(MirroredTopics, RetentionFollowsRecordTimesButNeverPassesTheSource) {
  SourceWorld w(1, {.keyed = false, .segment_bytes = "200b"});
  MirroredTopic topic(w, {Offset(0)}, {{std::string(model::kLogTtlKey), "7d"}});
  const auto aged = [now = topic.now()](int64_t days) { return now - (days * kMirrorDayMs); };
  TimesByOffset records{{0, aged(40)}, {1, aged(30)}, {2, aged(20)}, {3, aged(10)}, {4, aged(9)}};
  topic.write(topic.open(), 0, records).value();
  w.world.run_for(11s);
  topic.expire(100 * kMirrorDayMs);
  EXPECT_EQ(topic.scan().at(0), records);

  topic.pipeline.set_source_starts(topic.id, {Offset(2)});
  topic.expire(0);
  records.erase(records.begin(), records.find(2));
  // The inventory knows only that the deleted segments were committed moments ago.
  w.cluster.tablet_server(0).crash(async::Crash::kProcess);
  w.cluster.tablet_server(0).start().value();
  EXPECT_EQ(topic.scan().at(0), records);
  EXPECT_LT(w.cluster.leadership(w.bucket(0))->loss_epoch.value, 0);

  // A segment of the source spans up to segment.ms, which is seven days too.
  topic.pipeline.promote();
  w.world.run_for(11s);
  topic.expire(0);
  records.erase(2);
  EXPECT_EQ(topic.scan().at(0), records);
  topic.expire(6 * kMirrorDayMs);
  EXPECT_TRUE(topic.scan().at(0).empty());
}

TEST(MirroredTopics, APromotionKeepsWhatASourceKeptByArrivalOrBySize) {
  SourceWorld w(1, {.keyed = false, .segment_bytes = "200b"});
  MirroredTopic topic(w, {Offset(0)},
                      {{std::string(model::kLogTtlKey), "7d"}, {"table.kafka.retention.bytes", "1"}});
  const TimesByOffset records{{0, 1}, {1, 2}, {2, 3}};
  topic.write(topic.open(true), 0, records).value();
  topic.pipeline.promote();
  w.world.run_for(11s);
  topic.expire(6 * kMirrorDayMs);
  EXPECT_EQ(topic.scan().at(0), records);
  topic.expire(8 * kMirrorDayMs);
  EXPECT_TRUE(topic.scan().at(0).empty());
}

}  // namespace
}  // namespace strom::sim

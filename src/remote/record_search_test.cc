// Searches by record time against a list of all records, while the log is tiered, truncated and crashed, and
// its indexes are lost or corrupt.
#include "remote/record_search.h"

#include <random>

#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "remote/tiering_testing.h"

namespace strom::remote {
namespace {

class TimedTopic : public Tiering {
 public:
  using Found = std::pair<int64_t, int64_t>;  // an offset and its timestamp, or -1 twice

  explicit TimedTopic(uint64_t seed) : Tiering(seed, TieredLog::Kind::kTopic), random(seed) {}

  void produce(const std::vector<int64_t>& timestamps, size_t value_bytes) {
    const std::string value(value_bytes, 'v');
    kafka::BatchBuilder builder({});
    int64_t delta = 0;
    for (const int64_t time : timestamps) builder.add({model::Offset(delta++), time, {}, as_bytes(value)});
    const Buffer batch = std::move(builder).finish();
    local->set_segment_bytes(1'500'000);
    times.resize(static_cast<size_t>(local->end_offset().value));
    times.insert(times.end(), timestamps.begin(), timestamps.end());
    log::testing::append_to(site, *local,
                            Slice::own(kafka::to_stored(kafka::RecordBatch::parse(batch).value(), {})));
  }

  // Timestamps mostly grow, with outliers in both directions.
  void produce_random(uint64_t batches) {
    for (; batches > 0; --batches) {
      std::vector<int64_t> timestamps(1 + random() % 4);
      for (int64_t& time : timestamps) {
        time = random() % 50 == 0 ? static_cast<int64_t>(random() % 20'000) - 1
                                  : 10 * local->end_offset().value + static_cast<int64_t>(random() % 30);
      }
      produce(timestamps, random() % 4 == 0 ? 60'000 : 500);
    }
  }

  Found search(OffsetRange offsets, std::optional<model::Timestamp> at_least) {
    RecordSearch finder(*tiers, loop(), site.runtime->pool(), {offsets, at_least, {}});
    const auto found = site.run(finder.run()).value();
    return found ? Found(found->offset.value, found->timestamp.value) : Found(-1, -1);
  }

  Found expected(OffsetRange offsets, std::optional<model::Timestamp> at_least) const {
    Found best(-1, -1);
    for (int64_t offset = offsets.from.value; offset < offsets.to.value; ++offset) {
      const int64_t time = times[static_cast<size_t>(offset)];
      if (at_least && time >= at_least->value) return {offset, time};
      if (!at_least && time > best.second) best = {offset, time};
    }
    return best;
  }

  void check_searches() {
    const auto end = static_cast<uint64_t>(local->end_offset().value);
    for (int i = 0; i < 6; ++i) {
      const auto from = static_cast<int64_t>(i % 2 == 0 ? 0 : random() % (end + 1));
      const OffsetRange offsets{model::Offset(from), local->end_offset()};
      std::optional<model::Timestamp> at_least;
      if (i >= 2) at_least.emplace(static_cast<int64_t>(random() % (11 * end + 1)));
      ASSERT_EQ(search(offsets, at_least), expected(offsets, at_least)) << i;
    }
  }

  std::string index_of(const model::RemoteSegment& segment) {
    return segment_file(committed()->directory, segment, model::local_paths::LogFileKind::kRecordTimes);
  }

  void damage_local_index() {
    const std::vector<log::SegmentInfo> segments = local->segments();
    const auto paths = log::segment_paths(local->path(), segments[random() % segments.size()].base_offset);
    auto file = site.runtime->disk().open(paths->record_times, async::OpenMode::kReadWrite);
    if (file.ok()) (*file)->write(random() % ((*file)->size().value() + 1), as_bytes("junk")).value();
  }

  std::mt19937_64 random;
  std::vector<int64_t> times;  // by offset; may reach past the end of the log
};

TEST(RecordSearch, AgreesWithAListOfAllRecords) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    TimedTopic topic(seed);
    for (int step = 0; step < 14; ++step) {
      topic.produce_random(topic.random() % 30);
      const uint64_t event = topic.random() % 6;
      if (event == 0) topic.restart(async::Crash::kProcess);
      if (event == 1) topic.restart(async::Crash::kPowerLoss);
      if (event == 2) topic.damage_local_index();
      if (event == 3) {
        const model::Offset active = topic.local->segments().back().base_offset;
        topic.site.run(topic.local->truncate_to(active + (topic.local->end_offset() - active) / 3)).value();
        topic.produce_random(20);
      }
      if (event >= 4) {
        topic.site.run(topic.local->flush()).value();
        topic.round().value();
      }
      topic.check_searches();
    }
  }
}

TEST(RecordSearch, IndexesRemoteSegmentsOfAnEarlierRelease) {
  TimedTopic topic(1);
  for (int64_t i = 0; i < 40; ++i) topic.produce({1000 + i}, 100'000);
  topic.site.run(topic.local->flush()).value();
  topic.round().value();
  RemoteLog old = *topic.committed();
  ASSERT_EQ(old.manifest.segments.size(), 2U);
  const std::vector<model::RemoteSegment> indexed = old.manifest.segments;
  const Buffer index = topic.read(topic.index_of(indexed[0]));
  for (model::RemoteSegment& segment : old.manifest.segments) {
    EXPECT_EQ(segment.max_record_time, model::Timestamp(1000 + segment.end.value - 1));
    segment.max_record_time.reset();
    topic.remove(topic.index_of(segment));
  }
  const std::string json = old.manifest.to_json();
  topic.write(old.committed_path, Buffer(json.begin(), json.end()));
  topic.restart(async::Crash::kProcess);
  const OffsetRange all{model::Offset(0), model::Offset(40)};
  EXPECT_EQ(topic.search(all, model::Timestamp(1020)), TimedTopic::Found(20, 1020));
  EXPECT_EQ(topic.read(topic.index_of(indexed[0])), index);
  topic.site.run(topic.local->roll()).value();
  topic.site.run(topic.local->flush()).value();
  topic.round().value();
  EXPECT_EQ(topic.committed()->manifest.segments[0], indexed[0]);
  EXPECT_EQ(topic.committed()->manifest.segments[1], indexed[1]);
}

TEST(RecordSearch, ASegmentExpiresOnlyWithItsNewestRecord) {
  for (const bool is_uploaded : {false, true}) {
    TimedTopic topic(1);
    topic.produce({topic.site.runtime->clock().wall_ms() + 60'000}, 10);
    topic.site.run(topic.local->roll()).value();
    topic.site.run(topic.local->flush()).value();
    if (is_uploaded) topic.round().value();
    topic.ttl = Millis(1000);
    const auto start_after = [&](Millis time) {
      topic.site.world.run_for(time);
      if (is_uploaded) topic.round().value();
      topic.site.run(topic.tiers->delete_local_segments(topic.retention())).value();
      return topic.site.run(topic.tiers->start()).value();
    };
    EXPECT_EQ(start_after(Millis(30'000)), model::Offset(0));
    EXPECT_EQ(start_after(Millis(40'000)), model::Offset(1));
  }
}

}  // namespace
}  // namespace strom::remote

// Compaction against a model that keeps every record: whatever fails, a reader sees only records that were
// written, misses only those that compaction may remove, and ends with the model's value of each key.
#include "remote/compaction/compactor.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "kafka/sparse_batch.h"
#include "remote/tiering_testing.h"

namespace strom::remote {
namespace {

using model::Offset;
using namespace std::chrono_literals;

struct TopicRecord {
  std::optional<std::string> key;
  std::optional<std::string> value;
  int64_t timestamp = 0;
  friend bool operator==(const TopicRecord&, const TopicRecord&) = default;
};
using TopicRecords = std::map<int64_t, TopicRecord>;  // by offset

std::map<std::string, std::string> values_by_key(const TopicRecords& records) {
  std::map<std::string, std::string> values;
  for (const auto& [offset, record] : records) {
    if (record.key && record.value) values[*record.key] = *record.value;
    if (record.key && !record.value) values.erase(*record.key);
  }
  return values;
}

class CompactedTopic : public Tiering {
 public:
  explicit CompactedTopic(uint64_t seed) : Tiering(seed, TieredLog::Kind::kCompactedTopic), random(seed) {}

  int64_t now() const { return site.runtime->clock().wall_ms(); }
  void wait(Millis time) { site.world.run_for(time); }

  void produce(std::vector<TopicRecord> records) {
    kafka::BatchBuilder builder({.compression = static_cast<kafka::Compression>(random() % 5)});
    for (int64_t i = 0; i < std::ssize(records); ++i) {
      TopicRecord& record = written[local->end_offset().value + i] = records[static_cast<size_t>(i)];
      record.timestamp = now() - i;
      const auto bytes = [](const auto& text) {
        return text ? std::optional(as_bytes(*text)) : std::nullopt;
      };
      builder.add({Offset(i), record.timestamp, bytes(record.key), bytes(record.value)});
    }
    const Buffer batch = std::move(builder).finish();
    log::testing::append_to(site, *local,
                            Slice::own(kafka::to_stored(kafka::RecordBatch::parse(batch).value(), {})));
  }

  void produce_random(uint64_t batches, uint64_t keys) {
    for (; batches > 0; --batches) {
      std::vector<TopicRecord> records(1 + random() % 6);
      for (TopicRecord& record : records) {
        if (random() % 40 != 0) record.key = std::string(random() % keys, 'k');
        if (random() % 4 != 0) record.value = std::string(random() % 3 == 0 ? "" : std::to_string(random()));
      }
      produce(std::move(records));
    }
    site.run(local->flush()).value();
  }

  Status compact() {
    Compactor compactor(*site.runtime, *tiers, upload_metrics, leader_round(), config);
    const Status done = site.run(compactor.run());
    totals = compactor.totals();
    return done;
  }

  // Uploads everything, and compacts until no round is due.
  void settle() {
    site.run(local->roll()).value();
    (void)round();  // It may learn of a late commit.
    do {
      round().value();
      compact().value();
    } while (totals.commits > 0);
    round().value();
  }

  // Adds the records of one fetch, and returns where the next one starts.
  Offset fetch(Offset from, TopicRecords& into) {
    const log::ReadRequest request{
        .from = from, .upper_bound = local->end_offset(), .max_bytes = random() % 800};
    const log::ReadResult result = site.run(tiers->read(request)).value();
    STROM_CHECK(result.base_offset <= from && from < result.next_offset);
    format::LogBatchIterator batches(result.records.view(), format::PartialTail::kError);
    while (batches.next().value()) {
      kafka::parse_stored(batches.batch()).value().check_crc().value();
      kafka::visit_records(batches.batch(), [&](const kafka::Record& record) {
        const auto text = [](const auto& bytes) {
          return bytes ? std::optional(to_string(*bytes)) : std::nullopt;
        };
        if (record.offset < from) return;
        EXPECT_TRUE(into.empty() || into.rbegin()->first < record.offset.value);
        into[record.offset.value] = {text(record.key), text(record.value), record.timestamp};
      }).value();
    }
    return result.next_offset;
  }

  TopicRecords consume() {
    TopicRecords records;
    for (Offset from = site.run(tiers->start()).value(); from < local->end_offset();)
      from = fetch(from, records);
    return records;
  }

  void check_against_model() {
    const TopicRecords records = consume();
    std::map<std::string, int64_t> latest;
    for (const auto& [offset, record] : written) {
      if (record.key) latest[*record.key] = offset;
    }
    for (const auto& [offset, record] : written) {
      const auto found = records.find(offset);
      const int64_t age = now() - record.timestamp;
      const bool is_old_tombstone = !record.value && age >= config.topic.delete_retention.count();
      const bool may_be_gone = record.key && (latest[*record.key] > offset || is_old_tombstone) &&
                               age >= config.topic.min_compaction_lag.count();
      ASSERT_TRUE(found == records.end() ? may_be_gone : found->second == record) << "offset " << offset;
    }
    ASSERT_EQ(values_by_key(records), values_by_key(written));
  }

  std::mt19937_64 random;
  Compactor::Config config{
      .topic = {.deletes = false, .compacts = true, .delete_retention = 60s, .min_cleanable_dirty_ratio = 0},
      .map_bytes = 1 << 20};
  Compactor::Totals totals;
  TopicRecords written;
  UploadMetrics upload_metrics;
};

// A consumer that takes one fetch per step, and starts again before tombstone retention could overtake it.
struct SlowConsumer {
  void step(CompactedTopic& topic) {
    if (topic.now() - started >= topic.config.topic.delete_retention.count() / 2)
      *this = {.started = topic.now()};
    if (next < topic.local->end_offset()) next = topic.fetch(next, records);
    if (next == topic.local->end_offset()) EXPECT_EQ(values_by_key(records), values_by_key(topic.written));
  }

  int64_t started = 0;
  Offset next{0};
  TopicRecords records = {};
};

// Random crashes, cancelled rounds, commits that are lost, late or unacknowledged, and lost manifests.
void run_faulty_compactions(CompactedTopic& topic) {
  std::mt19937_64& random = topic.random;
  std::vector<ManifestCommit> delayed;
  const auto reliable = topic.commit;
  topic.before_step = [&] {
    if (random() % 150 == 0) topic.site.machine.crash(async::Crash::kPowerLoss);
    return random() % 150 == 0;
  };
  topic.commit = [&](const ManifestCommit& commit) {
    const uint64_t fault = random() % 16;
    if (fault == 0) delayed.push_back(commit);
    if (fault == 1) topic.apply(commit);
    return fault < 2 ? CommitResult{CommitResult::Outcome::kUnknown} : reliable(commit);
  };
  const uint64_t keys = 1 + random() % 30;
  SlowConsumer slow;
  for (int step = 0; step < 20 && !::testing::Test::HasFailure(); ++step) {
    SCOPED_TRACE(step);
    topic.produce_random(random() % 12, keys);
    topic.wait(Millis(random() % 8 == 0 ? 70'000 : random() % 4000));
    (void)topic.round();
    if (!topic.site.runtime->crashed()) (void)topic.compact();
    if (topic.site.runtime->crashed() || random() % 6 == 0) topic.restart(async::Crash::kPowerLoss);
    if (!delayed.empty() && random() % 2 == 0) topic.apply(delayed[random() % delayed.size()]);
    if (topic.node && topic.node->end > Offset(0) && random() % 10 == 0) {
      const auto faults = std::exchange(topic.before_step, [] { return false; });
      const auto faulty_commit = std::exchange(topic.commit, reliable);
      topic.remove(topic.node->manifest_path);
      topic.restart(async::Crash::kProcess);
      topic.audit().value();
      topic.before_step = faults;
      topic.commit = faulty_commit;
    }
    topic.check_against_model();
    for (int i = 0; i < 3; ++i) slow.step(topic);
  }
  topic.before_step = [] { return false; };
  topic.commit = reliable;
}

// `written` gets a transaction's records when it commits.
class CompactedTransactions : public CompactedTopic {
 public:
  using CompactedTopic::CompactedTopic;

  void send(int64_t producer, const std::string& key, const std::string& value) {
    const int32_t sequence = sequences_[producer]++;
    kafka::BatchBuilder builder({.flags = kafka::BatchHeader::kTransactional,
                                 .producer_id = producer,
                                 .producer_epoch = 0,
                                 .base_sequence = sequence});
    builder.add({Offset(0), now(), as_bytes(key), as_bytes(value)});
    open_[producer][local->end_offset().value] = {key, value, now()};
    const Buffer batch = std::move(builder).finish();
    const kafka::StoredFields fields{.writer = model::Producer{producer}.writer(),
                                     .sequence = model::BatchSequence(sequence)};
    store(kafka::to_stored(kafka::RecordBatch::parse(batch).value(), fields));
  }

  void finish(int64_t producer, bool commits) {
    TopicRecords records = std::exchange(open_[producer], {});
    if (commits) written.merge(records);
    const model::TransactionMarker marker{{producer}, model::TransactionNumber(++number_), commits};
    store(kafka::stored_marker(marker, model::Timestamp(now())));
  }

  void upload_all() {
    site.run(local->roll()).value();
    round().value();
  }

 private:
  void store(Buffer stored) {
    log::testing::append_to(site, *local, Slice::own(std::move(stored)));
    local->note_committed(local->end_offset());
  }

  std::map<int64_t, TopicRecords> open_;
  std::map<int64_t, int32_t> sequences_;
  int64_t number_ = 0;
};

TEST(Compactor, KeepsOnlyTheLatestCommittedRecordsOfTransactions) {
  for (uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CompactedTransactions topic(seed);
    if (seed % 2 == 0) topic.config.map_bytes = 300;  // Rounds end inside transactions.
    for (int step = 0; step < 150; ++step) {
      const auto producer = static_cast<int64_t>(topic.random() % 3);
      if (topic.random() % 4 == 0) topic.finish(producer, topic.random() % 2 == 0);
      topic.send(producer, std::to_string(topic.random() % 25), std::to_string(step));
      if (topic.random() % 10 == 0) topic.upload_all();
      if (topic.random() % 20 == 0) topic.compact().value();
    }
    for (int64_t producer = 0; producer < 3; ++producer) topic.finish(producer, producer == 1);
    topic.settle();
    topic.check_against_model();
    EXPECT_EQ(topic.consume().size(), values_by_key(topic.written).size());
    const log::ReadResult base =
        topic.site.run(topic.tiers->read({.from = Offset(0), .upper_bound = topic.local->end_offset()}))
            .value();
    for (const format::LogBatchHeader& header : log::testing::headers_of(base.records))
      EXPECT_FALSE(header.is_transactional());
  }
}

TEST(Compactor, ARecordReplacesAnotherOnlyOnceItsCommitIsUploaded) {
  CompactedTransactions topic(1);
  topic.produce({{"k", "old"}});
  topic.upload_all();
  topic.send(0, "k", "new");
  topic.upload_all();
  topic.finish(0, true);
  topic.compact().value();
  EXPECT_EQ(topic.tiers->base_end(), Offset(1));
  EXPECT_TRUE(topic.consume().contains(0));
  topic.settle();
  EXPECT_EQ(topic.consume(), (TopicRecords{{1, topic.written.at(1)}}));
}

TEST(Compactor, AlternatesWithMergesOfDirtySegments) {
  for (uint64_t seed = 1; seed <= 3 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CompactedTopic topic(seed);
    MergeBudget budget;
    topic.merge = {{.max_bytes = 1 << 20}, &budget};
    topic.config.map_bytes = 300;  // A round ends inside a batch.
    for (int step = 1; step <= 75; ++step) {
      topic.produce_random(1, 30);
      topic.site.run(topic.local->roll()).value();
      topic.round().value();
      if (step % 25 != 0) continue;
      topic.compact().value();
      topic.check_against_model();
    }
    EXPECT_LE(topic.committed()->manifest.segments.size(), 25u);
    EXPECT_EQ(topic.tiers->activity().errors, 0u);
  }
}

TEST(Compactor, KeepsTheLatestRecordOfEachKeyThroughFaults) {
  for (uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CompactedTopic topic(seed);
    topic.write("/remote/.strom_cluster");
    topic.config.map_bytes = seed % 2 == 0 ? 1 << 20 : topic.random() % 400;
    topic.config.segment_bytes = 200 + topic.random() % 2000;
    topic.config.read_bytes = topic.random() % 1000;
    topic.config.topic.min_compaction_lag = seed % 3 == 0 ? 5s : 0s;
    topic.config.topic.min_cleanable_dirty_ratio = seed % 5 == 0 ? 0.5 : 0;
    run_faulty_compactions(topic);
    topic.config.topic.min_cleanable_dirty_ratio = 0;
    for (int pass = 0; pass < 2; ++pass) {
      topic.wait(61s);
      topic.settle();
    }
    topic.check_against_model();
    const TopicRecords records = topic.consume();
    const auto keyless =
        std::ranges::count_if(topic.written, [](const auto& one) { return !one.second.key; });
    EXPECT_EQ(std::ssize(records), std::ssize(values_by_key(topic.written)) + keyless);
    const auto remote = topic.committed();
    EXPECT_EQ(topic.local->end_offset().value - remote->manifest.removed_records(Offset(0)),
              std::ssize(records));
    EXPECT_EQ(model::RemoteLogManifest::parse_json(remote->manifest.to_json()).value(), remote->manifest);
    EXPECT_EQ(topic.local->size_bytes(), 0u);
    topic.audit().value();
    EXPECT_FALSE(topic.tiers->audit().has_damage());
    for (const fs::FileEntry& entry :
         topic.site.run(topic.files().list(topic.loop(), remote->directory)).value()) {
      const bool is_used =
          std::ranges::count(remote->manifest.segments, entry.name, &model::RemoteSegment::id) > 0;
      const std::string keep = fmt::format("{}/{}/keep", remote->directory, entry.name);
      EXPECT_TRUE(is_used || entry.name == "metadata" || topic.site.runtime->disk().exists(keep))
          << entry.name;
    }
  }
}

TEST(Compactor, TombstoneRetentionCountsFromTheRoundThatRemovedTheValue) {
  CompactedTopic topic(1);
  topic.produce({{"a", "1"}, {"b", "1"}, {"a", std::nullopt}});
  topic.wait(1h);
  topic.settle();
  topic.wait(50s);
  topic.produce({{"b", "2"}});
  topic.settle();
  EXPECT_EQ(topic.consume(), (TopicRecords{{2, topic.written[2]}, {3, topic.written[3]}}));
  topic.wait(11s);
  topic.settle();
  EXPECT_EQ(topic.consume(), (TopicRecords{{3, topic.written[3]}}));
}

TEST(Compactor, BaseIsServedEvenWhileTheRecordsAreLocal) {
  CompactedTopic topic(1);
  topic.local_segments = 100;
  topic.produce({{"a", "1"}, {"a", "2"}});
  topic.site.run(topic.local->roll()).value();
  topic.upload().value();
  topic.compact().value();
  topic.restart(async::Crash::kProcess);
  ASSERT_EQ(topic.local->start_offset(), Offset(0));
  EXPECT_EQ(topic.consume(), (TopicRecords{{1, topic.written[1]}}));
}

TEST(Compactor, LostSegmentOfTheBaseReturnsWithItsTombstonesOrIsReported) {
  for (const bool is_local : {true, false}) {
    CompactedTopic topic(1);
    topic.write("/remote/.strom_cluster");
    topic.config.segment_bytes = 1;
    topic.config.topic.delete_retention = 0s;
    for (const TopicRecord& record : {TopicRecord{"a", "1"}, {"b", "1"}, {"a", std::nullopt}}) {
      topic.produce({record});
      topic.site.run(topic.local->roll()).value();
    }
    topic.upload().value();
    for (int round = 0; round < 2; ++round) topic.compact().value();
    ASSERT_EQ(topic.consume().size(), 1u);
    if (!is_local) topic.round().value();
    topic.remove(topic.records_of(topic.committed()->manifest.segments.front()));
    topic.restart(async::Crash::kProcess);
    topic.audit().value();
    EXPECT_EQ(topic.tiers->audit().loss().has_value(), !is_local);
    if (is_local) topic.check_against_model();
  }
}

TEST(Compactor, RebuiltManifestPassesOverTheFilesOfEarlierRounds) {
  CompactedTopic topic(1);
  topic.write("/remote/.strom_cluster");
  topic.config.segment_bytes = 1;
  topic.produce({{"a", "1"}, {"b", "1"}});
  topic.settle();
  const std::string old_path = topic.records_of(topic.committed()->manifest.segments.front());
  const Buffer old_records = topic.read(old_path);
  // These sort before and after any other ID.
  for (const char* id : {"/0/", "/z/"})
    topic.write(topic.committed()->directory + id + old_path.substr(old_path.rfind('/') + 1), old_records);
  for (const char* id : {"/0/keep", "/z/keep"}) topic.write(topic.committed()->directory + id);
  topic.produce({{"a", std::nullopt}});
  for (int pass = 0; pass < 2; ++pass) {
    topic.wait(61s);
    topic.settle();
  }
  topic.remove(topic.node->manifest_path);
  topic.restart(async::Crash::kProcess);
  topic.audit().value();
  EXPECT_EQ(topic.consume(), (TopicRecords{{1, topic.written[1]}}));
}

TEST(Compactor, BusyTopicDoesNotKeepOldRecordsFromExpiring) {
  CompactedTopic topic(1);
  topic.ttl = 100s;
  for (int step = 0; step < 30; ++step) {
    topic.produce({{std::to_string(step), "unique"}, {"hot", std::to_string(step)}});
    topic.settle();
    topic.wait(10s);
  }
  const TopicRecords records = topic.consume();
  EXPECT_LT(topic.now() - records.begin()->second.timestamp, 140'000);
  EXPECT_GT(topic.now() - records.begin()->second.timestamp, 95'000);
  EXPECT_LE(topic.committed()->manifest.segments.size(), 6u);
}

TEST(Compactor, IndexesFindOffsetsAndTimesInALargeSegment) {
  CompactedTopic topic(1);
  std::map<int64_t, int64_t> produced_at;  // by offset
  for (int i = 0; i < 100; ++i) {
    std::string value(2000, 0);
    for (char& byte : value) byte = static_cast<char>(topic.random());
    topic.wait(1s);
    produced_at[topic.local->end_offset().value] = topic.now();
    topic.produce({{std::to_string(i), value}, {"hot", "x"}});
    topic.produce({{"hot", "y"}});
  }
  topic.settle();
  const auto remote = topic.committed();
  ASSERT_EQ(remote->manifest.segments.size(), 1u);
  const std::string index = segment_file(remote->directory, remote->manifest.segments[0],
                                         model::local_paths::LogFileKind::kTimeIndex);
  EXPECT_GT(topic.read(index).size(), 60u);
  for (const auto& [offset, time] : produced_at) {
    EXPECT_EQ(topic.site.run(topic.tiers->offset_for_timestamp(model::Timestamp(time))).value(),
              Offset(offset));
    const log::ReadRequest in_gap{.from = Offset(offset + 1), .upper_bound = Offset(300), .max_bytes = 1};
    EXPECT_EQ(topic.site.run(topic.tiers->read(in_gap)).value().base_offset, Offset(offset));
  }
}

TEST(Compactor, OneStepDecompressesABoundedAmount) {
  const Buffer value(kafka::kMaxBatchBytes / 2);
  Buffer batches;
  for (int64_t offset = 0; offset < 3; ++offset) {
    kafka::BatchBuilder builder({.base_offset = Offset(offset), .compression = kafka::Compression::kZstd});
    builder.add({.offset = Offset(offset), .timestamp = 1, .value = ByteView(value)});
    const Buffer batch = std::move(builder).finish();
    append(batches, kafka::to_stored(kafka::RecordBatch::parse(batch).value(), {}));
  }
  const KeyMap keys(KeyMap::Config{.max_bytes = 1024, .max_keys = 1, .secret = {1, 2}});
  const model::TopicOptions topic{.compacts = true};
  BaseWriter writer(Offset(0), keys, topic, model::Timestamp(0));
  writer.add(batches, Offset(3)).value();
  EXPECT_EQ(writer.end(), Offset(2));
}

}  // namespace
}  // namespace strom::remote

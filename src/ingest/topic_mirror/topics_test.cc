// The pure parts of a mirror of topics: batches, settings, the checkpoint, and librdkafka's log.
#include <algorithm>
#include <array>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ingest/topic_mirror/batch_assembly.h"
#include "ingest/topic_mirror/fetch_log.h"
#include "ingest/topic_mirror/topic_settings.h"
#include "ingest/topic_mirror/topic_state.h"
#include "kafka/batch_builder.h"

namespace strom::ingest::topic_mirror {
namespace {

using kafka::Compression;

struct OwnedRecord {
  int64_t offset = 0;
  int64_t timestamp = 0;
  std::optional<Buffer> key = std::nullopt;
  std::optional<Buffer> value = std::nullopt;
  int32_t header_count = 0;
  Buffer headers = {};

  static OwnedRecord of(const kafka::Record& record) {
    const auto copy = [](std::optional<ByteView> bytes) {
      return bytes ? std::optional(Buffer(bytes->begin(), bytes->end())) : std::nullopt;
    };
    return {record.offset.value, record.timestamp,    copy(record.key),
            copy(record.value),  record.header_count, *copy(record.headers)};
  }
  kafka::Record view() const {
    const auto view_of = [](const std::optional<Buffer>& bytes) {
      return bytes ? std::optional<ByteView>(*bytes) : std::nullopt;
    };
    return {model::Offset(offset), timestamp, view_of(key), view_of(value), header_count, headers};
  }
  friend bool operator==(const OwnedRecord&, const OwnedRecord&) = default;
};

std::vector<OwnedRecord> random_mirrored_records(std::mt19937_64& random, int64_t from) {
  const auto bytes = [&]() -> std::optional<Buffer> {
    if (random() % 4 == 0) return std::nullopt;
    return Buffer(random() % 3 == 0 ? 0 : random() % 300, static_cast<uint8_t>(random()));
  };
  const std::array<int64_t, 6> gaps{1, 7, INT32_MAX - 2, INT32_MAX - 1, INT32_MAX, int64_t{1} << 40};
  const std::array<int64_t, 6> times{-1, 0, 1'700'000'000'000, 1'700'000'000'001, INT64_MAX, INT64_MIN};
  std::vector<OwnedRecord> records(1 + random() % 40);
  int64_t timestamp = -1;
  for (OwnedRecord& record : records) {
    from += random() % 5 == 0 ? gaps.at(random() % gaps.size()) : 0;
    if (random() % 3 == 0) timestamp = times.at(random() % times.size());
    record = {from++, timestamp, bytes(), bytes(), static_cast<int32_t>(random() % 3)};
    for (int32_t i = 0; i < record.header_count; ++i) {
      const std::optional<Buffer> value = bytes();
      kafka::append_header(record.headers, {"same", value ? std::optional<ByteView>(*value) : std::nullopt});
    }
  }
  return records;
}

// A reader finds exactly the given records, in batches that a leader accepts one after the other.
TEST(BatchAssembly, KeepsEveryRecordAtItsOffset) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const AssemblyOptions options{model::Offset(static_cast<int64_t>(random() % 1000)),
                                  static_cast<Compression>(random() % 5), random() % 3 == 0,
                                  100 + random() % 4000};
    const std::vector<OwnedRecord> records = random_mirrored_records(random, options.from.value);
    std::vector<kafka::Record> views;
    std::ranges::transform(records, std::back_inserter(views), &OwnedRecord::view);
    std::vector<OwnedRecord> read;
    model::Offset end = options.from;
    for (const Buffer& bytes : assemble_batches(views, options)) {
      const kafka::RecordBatch batch = kafka::RecordBatch::parse(bytes).value();
      ASSERT_TRUE(batch.check_crc().ok());
      EXPECT_EQ(batch.header.compression, options.compression);
      EXPECT_EQ(batch.header.flags, options.log_append_time ? kafka::BatchHeader::kLogAppendTime : 0);
      EXPECT_LT(batch.header.last_offset_delta, INT32_MAX);
      EXPECT_TRUE(batch.header.base_offset == end || batch.header.base_offset - end >= INT32_MAX);
      end = batch.header.last_offset() + 1;
      RawBuffer storage;
      kafka::RecordReader reader = kafka::RecordReader::open(batch, storage).value();
      EXPECT_TRUE(reader.size() <= options.batch_bytes || batch.header.record_count == 1);
      int64_t newest = INT64_MIN;
      for (kafka::Record record; reader.next(record);) {
        read.push_back(OwnedRecord::of(record));
        newest = std::max(newest, record.timestamp);
      }
      ASSERT_TRUE(reader.status().ok()) << reader.status().error().message;
      EXPECT_EQ(batch.header.max_timestamp, newest);
    }
    ASSERT_TRUE(read == records);
    EXPECT_EQ(end.value, records.back().offset + 1);
  }
}

TargetSettings settings_for(std::vector<SourceSetting> entries, const model::Properties& overrides = {}) {
  return target_settings("orders", {std::move(entries)}, overrides).value();
}

std::string kafka_value(const TargetSettings& settings, std::string_view name) {
  const model::Properties all = kafka_settings_of(settings.descriptor);
  return all.contains(name) ? *all.find(name) : "unset";
}

std::vector<std::string> finding_codes(const TargetSettings& settings) {
  std::vector<std::string> codes;
  std::ranges::transform(settings.findings, std::back_inserter(codes), &model::MirrorFinding::code);
  return codes;
}

TEST(TopicSettings, CopiesTheBrokersDefaultsAndListsWhatHasNoEffect) {
  const TargetSettings settings = settings_for({{"cleanup.policy", "compact,delete"},
                                                {"compression.type", "gzip"},
                                                {"confluent.tier.enable", "true", true},
                                                {"delete.retention.ms", "5000"},
                                                {"local.retention.ms", "1000", true},
                                                {"retention.ms", "2592000000"},
                                                {"segment.bytes", "1024", true}});
  EXPECT_EQ(kafka_value(settings, "cleanup.policy"), "compact,delete");
  EXPECT_EQ(kafka_value(settings, "retention.ms"), "2592000000");
  EXPECT_EQ(kafka_value(settings, "segment.bytes"), "1048576");
  EXPECT_EQ(kafka_value(settings, "local.retention.ms"), "unset");
  EXPECT_EQ(settings.compression, Compression::kGzip);
  EXPECT_TRUE(settings.source_compacts);
  EXPECT_EQ(settings.delete_retention, Millis(5000));
  EXPECT_FALSE(settings.expires_earlier);
  ASSERT_THAT(finding_codes(settings), testing::ElementsAre("changed_setting", "ignored_settings"));
  EXPECT_THAT(settings.findings[1].message,
              testing::HasSubstr("confluent.tier.enable=true, local.retention.ms=1000"));
}

TEST(TopicSettings, KeepsEverythingIfTheSourcesRulesAreUnknown) {
  for (const std::vector<SourceSetting>& entries :
       {std::vector<SourceSetting>(),
        std::vector<SourceSetting>{
            {"cleanup.policy", "archive"}, {"retention.bytes", "1"}, {"retention.ms", "1"}}}) {
    const TargetSettings settings = settings_for(entries);
    EXPECT_EQ(kafka_value(settings, "retention.ms"), "-1");
    EXPECT_EQ(kafka_value(settings, "retention.bytes"), "-1");
    EXPECT_EQ(kafka_value(settings, "cleanup.policy"), "unset");
    EXPECT_THAT(finding_codes(settings), testing::Contains("unknown_settings"));
  }
  EXPECT_EQ(kafka_value(settings_for({{"cleanup.policy", "delete"}}), "retention.ms"), "-1");
  EXPECT_EQ(
      kafka_value(settings_for({{"cleanup.policy", "delete"}, {"retention.ms", "soon"}}), "retention.ms"),
      "-1");
}

TEST(TopicSettings, OnlyAnOverrideThatKeepsLessLiftsTheHold) {
  const std::vector<SourceSetting> source{{"cleanup.policy", "delete"}, {"retention.ms", "60000"}};
  for (const model::Properties& longer :
       {model::Properties{{"retention.ms", "-1"}}, model::Properties{{"table.log.ttl", "1d"}}}) {
    EXPECT_FALSE(settings_for(source, longer).expires_earlier);
    EXPECT_THAT(settings_for(source, longer).findings, testing::IsEmpty());
  }
  for (const model::Properties& less :
       {model::Properties{{"table.log.ttl", "1s"}}, model::Properties{{"retention.bytes", "1"}}}) {
    EXPECT_TRUE(settings_for(source, less).expires_earlier);
    EXPECT_THAT(finding_codes(settings_for(source, less)), testing::ElementsAre("keeps_less"));
  }
  EXPECT_THAT(finding_codes(settings_for(source, {{"cleanup.policy", "compact"}})),
              testing::ElementsAre("keeps_less"));
  EXPECT_EQ(target_settings("orders", {}, {{"retention.ms", "soon"}}).code(), ErrorCode::kInvalidConfig);
  EXPECT_EQ(target_settings("orders", {}, {{"table.kafka.topic", "other"}}).code(),
            ErrorCode::kInvalidConfig);
}

TEST(MirroredTopics, SurviveTheCheckpoint) {
  MirroredTopics topics;
  topics["a"] = {3,    7,  "id",  "cluster",     true,
                 true, 99, "why", {{"1", 5, 9}}, {{}, {12, topic::Sample{10, UINT32_MAX}, {5, 11}}}};
  topics["b"] = {};
  EXPECT_EQ(parse_mirrored_topics(mirrored_topics_to_json(topics)).value(), topics);
  const MirroredTopics brief = parse_mirrored_topics(mirrored_topics_to_json(topics, false)).value();
  topics["a"].partitions.clear();
  EXPECT_EQ(brief, topics);
  for (const char* text : {"{}", R"({"version":2})", R"({"version":1,"mirrored_topics":[{"topic":"a"}]})"})
    EXPECT_EQ(parse_mirrored_topics(text).code(), ErrorCode::kInvalidConfig) << text;
}

TEST(FetchLog, TellsTheCodecOfEachResponseAndCountsErrors) {
  FetchLog log;
  for (const auto& [last, codec] :
       std::map<int, std::string>{{4, "gzip"}, {9, "gzip"}, {10, "uncompressed"}, {20, "zstd"}}) {
    EXPECT_TRUE(
        log.read(fmt::format("[thrd:b]: b: Enqueue 5 message(s) (9 bytes, 5 ops) on a.b [1] fetch queue "
                             "(qlen 0, v2, last_offset {}, 0 ctrl msgs, 0 aborted msgsets, {})",
                             last, codec)));
  }
  EXPECT_EQ(log.compression("a.b", 0, 0), std::nullopt);
  EXPECT_EQ(log.compression("a.b", 1, 9), Compression::kGzip);
  EXPECT_EQ(log.compression("a.b", 1, 10), Compression::kNone);
  EXPECT_EQ(log.compression("a.b", 1, 11), Compression::kZstd);
  log.read(R"([thrd:b]: b: Topic a.b [1] MessageSet size 0, error "Success", MaxOffset 1)");
  EXPECT_EQ(log.interruptions("a.b", 1), 0U);
  log.read(R"([thrd:b]: b: Topic a.b [1] MessageSet size 0, error "Broker: Unknown topic id", MaxOffset -1)");
  EXPECT_EQ(log.interruptions("a.b", 1), 1U);
  EXPECT_EQ(log.interruptions("a.b", 0), 0U);
}

}  // namespace
}  // namespace strom::ingest::topic_mirror

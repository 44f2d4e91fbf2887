// Checks that the `table.kafka.*` properties are read with Kafka's ranges, and that start offsets round-trip.
#include "model/topic_options.h"

#include <random>

#include <gtest/gtest.h>

#include "model/table_options.h"

namespace strom::model {
namespace {

Result<TopicOptions> topic_with(std::string_view setting, std::string_view value) {
  Properties properties;
  properties.set(std::string(kTopicOptionPrefix).append(setting), value);
  return STROM_TRY(TableOptions::parse(properties)).topic;
}

TEST(TopicOptions, DocumentedDefaultsAreTheDefaults) {
  for (const TopicOption& option : topic_options()) {
    TopicOptions read;
    if (!option.default_text.empty()) EXPECT_TRUE(option.read(option.default_text, read)) << option.key;
    EXPECT_EQ(read, TopicOptions()) << option.key;
    EXPECT_TRUE(is_known_table_option(option.key));
    EXPECT_EQ(is_alterable_table_option(option.key),
              option.key != kStartOffsetsKey && option.key != kKafkaTopicKey);
  }
}

TEST(TopicOptions, ReadsCleanupPolicies) {
  const auto policy = [](std::string_view text) {
    const TopicOptions options = topic_with("cleanup.policy", text).value();
    return std::pair(options.deletes, options.compacts);
  };
  EXPECT_EQ(policy("compact"), std::pair(false, true));
  EXPECT_EQ(policy("delete, compact"), std::pair(true, true));
  EXPECT_EQ(policy(""), std::pair(false, false));
}

TEST(TopicOptions, RefusesValuesOutOfRange) {
  for (const auto& [setting, value] : {std::pair{"cleanup.policy", "compact,"},
                                       {"cleanup.policy", "Compact"},
                                       {"segment.bytes", "1048575"},
                                       {"segment.bytes", "2147483648"},
                                       {"segment.ms", "0"},
                                       {"retention.bytes", "1gb"},
                                       {"min.insync.replicas", "0"},
                                       {"min.cleanable.dirty.ratio", "nan"},
                                       {"min.cleanable.dirty.ratio", "1.5"},
                                       {"start-offsets", "0:1,0:2"},
                                       {"start-offsets", "0:-1"},
                                       {"start-offsets", ""}}) {
    EXPECT_EQ(topic_with(setting, value).code(), ErrorCode::kInvalidConfig) << setting << "=" << value;
  }
  EXPECT_EQ(topic_with("min.cleanable.dirty.ratio", "0.01")->min_cleanable_dirty_ratio, 0.01);
}

TEST(TopicOptions, StartOffsetsRoundTrip) {
  std::mt19937_64 random(59);
  for (int round = 0; round < 200; ++round) {
    StartOffsets offsets;
    for (uint64_t i = 0, count = 1 + random() % 8; i < count; ++i)
      offsets[BucketId(static_cast<int32_t>(random() % 4096))] = Offset(static_cast<int64_t>(random() >> 1));
    const TopicOptions read = topic_with("start-offsets", format_start_offsets(offsets)).value();
    EXPECT_EQ(read.start_offsets, offsets);
    EXPECT_EQ(read.start_offset(offsets.begin()->first), offsets.begin()->second);
    EXPECT_EQ(read.start_offset(BucketId(4096)), Offset(0));
  }
}

}  // namespace
}  // namespace strom::model

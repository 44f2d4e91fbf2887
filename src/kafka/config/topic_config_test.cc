// Checks that no topic setting is silently ignored: after random changes, each one was refused, or is
// described with the value that was asked for, and reported if that has no effect.
#include "kafka/config/topic_config.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "model/table_options.h"

namespace strom::kafka {
namespace {

class TopicConfig : public ::testing::Test {
 protected:
  using Operation = ConfigChange::Operation;

  Result<PropertyChanges> alter(const std::vector<ConfigChange>& changes) {
    Result<PropertyChanges> translated = translate_changes(table_, changes, broker_);
    if (translated.ok()) translated->apply_to(table_);
    return translated;
  }
  Code refusal(const ConfigChange& change) { return code_of(alter({change}).code()); }
  DescribedSetting described(std::string_view name) const {
    const std::vector<DescribedSetting> all = describe_settings(table_, broker_);
    return *std::ranges::find(all, name, &DescribedSetting::name);
  }
  model::TableOptions options() const { return model::TableOptions::parse(table_.properties).value(); }

  model::TableDescriptor table_;
  BrokerSettings broker_;
};

TEST_F(TopicConfig, EverySettingTakesEffectIsRefusedOrIsReported) {
  const std::vector<std::string> values = {"1",
                                           "7",
                                           "-3",
                                           "2000000",
                                           "9223372036854775807",
                                           "0.25",
                                           "true",
                                           "false",
                                           "compact",
                                           "delete,compact",
                                           "producer",
                                           "LogAppendTime",
                                           "x"};
  std::mt19937 random(59);
  std::map<std::string_view, int> accepted;
  for (int round = 0; round < 3000; ++round) {
    const Setting& setting = topic_settings()[random() % topic_settings().size()];
    const std::string& value = values[random() % values.size()];
    SCOPED_TRACE(std::string(setting.name) + "=" + value);
    const Result<PropertyChanges> changed = alter({{std::string(setting.name), value}});
    if (!changed.ok()) {
      EXPECT_EQ(code_of(changed.error()), Code::kInvalidConfig);
      EXPECT_TRUE(changed.error().message.contains(setting.name));
      continue;
    }
    ++accepted[setting.name];
    const DescribedSetting now = described(setting.name);
    EXPECT_EQ(now.value, value);
    EXPECT_EQ(now.note.empty(), changed->without_effect.empty());
    EXPECT_TRUE(now.overridden);
    EXPECT_TRUE(!setting.is_inert() || !now.note.empty() || value == setting.default_value(broker_));
  }
  for (const model::TopicOption& option : model::topic_options()) {
    const std::string_view name = option.key.substr(model::kTopicOptionPrefix.size());
    EXPECT_EQ(accepted[name] > 0, model::is_alterable_table_option(option.key)) << name;
  }
  ASSERT_TRUE(alter(delete_all_settings()).ok());
  table_.properties.erase(model::kLeaderRackKey);
  EXPECT_TRUE(table_.properties.empty() && table_.custom_properties.empty());
}

TEST_F(TopicConfig, StorageIsDescribedOnlyWhereSetAndSurvivesToolsThatRewriteAllSettings) {
  const size_t usual = describe_settings(table_, broker_).size();
  EXPECT_EQ(refusal({"table.storage", "tape"}), Code::kInvalidConfig);
  ASSERT_TRUE(alter({{"table.storage", "object"}}).ok());
  ASSERT_EQ(describe_settings(table_, broker_).size(), usual + 1);
  EXPECT_EQ(described("table.storage").value, "object");
  EXPECT_TRUE(alter({{"table.storage", "object"}})->set.empty());
  ASSERT_TRUE(alter(delete_all_settings()).ok());
  EXPECT_EQ(options().storage, model::TableStorage::kObject);
}

TEST_F(TopicConfig, WhatIsDescribedCanBeSetWithoutChangingAnything) {
  for (const DescribedSetting& setting : describe_settings(table_, broker_)) {
    const Result<PropertyChanges> changed = alter({{std::string(setting.name), setting.value}});
    ASSERT_TRUE(changed.ok()) << changed.error().message;
    EXPECT_TRUE(changed->without_effect.empty()) << setting.name;
    EXPECT_EQ(described(setting.name).value, setting.value);
  }
}

TEST_F(TopicConfig, RetentionOfZeroIsNotUnlimited) {
  ASSERT_TRUE(alter({{"retention.ms", "0"}, {"local.retention.ms", "0"}}).ok());
  EXPECT_EQ(options().log_ttl, Millis(1));
  EXPECT_EQ(options().log_local_ttl, Millis(1));
  ASSERT_TRUE(alter({{"retention.ms", "-1"}, {"local.retention.ms", "-2"}}).ok());
  EXPECT_EQ(options().log_ttl, Millis(0));
  EXPECT_EQ(options().log_local_ttl, std::nullopt);
  EXPECT_EQ(described("retention.ms").value, "-1");
}

TEST_F(TopicConfig, ListsAreEditedFromTheirCurrentValue) {
  ASSERT_TRUE(alter({{"cleanup.policy", "compact, delete", Operation::kAppend}}).ok());
  EXPECT_EQ(described("cleanup.policy").value, "delete,compact");
  ASSERT_TRUE(alter({{"cleanup.policy", "delete", Operation::kSubtract}}).ok());
  EXPECT_EQ(described("cleanup.policy").value, "compact");
  ASSERT_TRUE(
      alter({{"cleanup.policy", {}, Operation::kDelete}, {"cleanup.policy", "", Operation::kAppend}}).ok());
  EXPECT_EQ(described("cleanup.policy").value, "delete");
  EXPECT_EQ(refusal({"retention.ms", "1", Operation::kAppend}), Code::kInvalidConfig);
  EXPECT_EQ(refusal({"retention.ms", "1", Operation{9}}), Code::kInvalidRequest);
}

TEST_F(TopicConfig, InternalPropertiesAreNoSettings) {
  EXPECT_EQ(refusal({"start-offsets", "0:1"}), Code::kInvalidConfig);
  EXPECT_EQ(refusal({"topic", "other"}), Code::kInvalidConfig);
  EXPECT_EQ(refusal({"retention.ms"}), Code::kInvalidConfig);
}

TEST_F(TopicConfig, ServerOptionsDecideWhatIsInEffect) {
  EXPECT_EQ(alter({{"flush.messages", "1"}}).value().without_effect.size(), 1U);
  broker_ = {.min_in_sync = 2, .syncs_before_ack = true};
  EXPECT_TRUE(alter({{"flush.messages", "1"}}).value().without_effect.empty());
  EXPECT_EQ(described("flush.messages").note, "");
  EXPECT_EQ(alter({{"min.insync.replicas", "1"}}).value().without_effect.size(), 1U);
  EXPECT_EQ(described("min.insync.replicas").value, "2");
  EXPECT_TRUE(alter({{"min.insync.replicas", "2"}}).value().without_effect.empty());
}

TEST_F(TopicConfig, SettingsWithoutEffectDoNotCostATopicItsRetention) {
  const std::vector<ConfigChange> mirrored = {{"compression.type", "lz4"},
                                              {"max.message.bytes", "52428800"},
                                              {"message.format.version", "3.0-IV1"},
                                              {"confluent.tier.enable", "true"},
                                              {"retention.ms", "-1"}};
  EXPECT_EQ(alter(mirrored).value().without_effect.size(), 4U);
  EXPECT_EQ(options().log_ttl, Millis(0));
  EXPECT_EQ(refusal({"compression.type", "brotli"}), Code::kInvalidConfig);
  EXPECT_EQ(refusal({"flush.messages", "0"}), Code::kInvalidConfig);
}

TEST_F(TopicConfig, OnlyATimestampSettingThatDiffersFromTheDefaultIsATableOption) {
  ASSERT_TRUE(alter({{"message.timestamp.type", "LogAppendTime"}}).ok());
  EXPECT_TRUE(options().topic.log_append_time);
  ASSERT_TRUE(alter({{"message.timestamp.type", "CreateTime"}}).ok());
  EXPECT_TRUE(table_.properties.empty());
  EXPECT_TRUE(described("message.timestamp.type").overridden);
}

TEST_F(TopicConfig, ServerDefaultsApplyToNewTopicsAndAfterADeletion) {
  broker_.topic_defaults = parse_topic_defaults("cleanup.policy=compact,delete, retention.ms = -1").value();
  const std::vector<ConfigChange> given = {{"retention.ms", "5"}};
  ASSERT_TRUE(apply_new_settings(table_, given, broker_).ok());
  EXPECT_EQ(described("cleanup.policy").value, "compact,delete");
  EXPECT_EQ(described("retention.ms").value, "5");
  ASSERT_TRUE(alter(delete_all_settings()).ok());
  EXPECT_EQ(described("retention.ms").value, "-1");
  EXPECT_FALSE(parse_topic_defaults("forever").ok());
  EXPECT_FALSE(parse_topic_defaults("segment.ms=1,segment.ms=2").ok());
}

}  // namespace
}  // namespace strom::kafka

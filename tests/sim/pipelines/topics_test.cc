// Runs the real drivers of typed topics and of topic mirrors against model topics, while the source, the
// worker and the cluster fail. After each round of faults, a target has each record exactly once. Only a
// recreated topic may stop it, and then a resync continues it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/ingest.h"
#include "ingest/topic/driver.h"
#include "model/mirror_status.h"
#include "tests/sim/pipelines/model_topics.h"
#include "tests/sim/pipelines/pipeline_world.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Task;
using ingest::topic::Message;
using namespace std::chrono_literals;

Task<Result<model::IngestJobResult>> find_nothing(ingest::Worker&) { co_return model::IngestJobResult(); }

class TopicScenario {
 public:
  TopicScenario(uint64_t seed, std::string mode)
      : mode_(std::move(mode)),
        world_(seed),
        source_{world_},
        pipes_(world_, {find_nothing, [this](ingest::Worker& worker) {
                          return mirrors()
                                     ? ingest::topic_mirror::run_topics(worker, source_.mirror_clients())
                                     : ingest::topic::run_topics(worker, source_.open_source(worker));
                        }}) {
    create_topic("a");
    create_topic("b");
    model::Pipeline pipeline{.name = kPipeline, .from = "kafka://source", .include = {".*"}};
    pipeline.database = mirrors() ? "" : "mirror";
    pipeline.settings.set("mode", mode_);
    if (mode_ == "upsert") pipeline.settings.set("key-format", "json");
    const auto created = pipes_.change({.pipeline = std::move(pipeline)});
    STROM_CHECK(created.ok(), "{}; seed {}", created.error().message, seed);
  }

  // Returns the first broken promise, or an empty string.
  std::string run() {
    for (int round = 0; round < 3 && pipes_.violation().empty(); ++round) {
      // Rows that only a typed table has stay through its resync, so only a mirror has a known content then.
      const bool recreates = round > 0 && mode_ != "append" && world_.chance(0.2);
      if (recreates) create_topic("a");
      for (uint64_t steps = world_.random(20, 80); steps > 0; --steps) step();
      end_round(recreates);
    }
    return pipes_.violation();
  }

  ModelTopics& source() { return source_; }
  PipelineWorld& pipes() { return pipes_; }

  void check_target(const std::string& name) { check_target(name, source_.topics.at(name)); }

  void produce(const std::string& name) {
    const ModelTopic& topic = source_.topics.at(name);
    const uint64_t key = world_.random(0, 19);
    const size_t partition = key % topic.partitions.size();
    if (topic.is_offline && partition == 0) return;
    std::optional<std::string> value = fmt::format(R"({{"v":{0},"f{1}":{0}}})", ++next_value_, fields_);
    if (mode_ == "append" && world_.chance(0.1)) value = fmt::format("bad {}", next_value_);
    if (mode_ != "append" && !topic.partitions[partition].empty() && world_.chance(0.15)) value.reset();
    source_.produce(name, partition, fmt::format(R"({{"id":{}}})", key), std::move(value));
  }

 private:
  bool mirrors() const { return mode_ == model::kMirrorMode; }

  void create_topic(const std::string& name) {
    ++source_.interruptions;
    source_.topics[name] = {++next_value_, std::vector<std::vector<Message>>(world_.random(1, 3))};
    for (uint64_t records = world_.random(1, 30); records > 0; --records) produce(name);
  }

  void step() {
    const auto chosen = static_cast<ptrdiff_t>(world_.random(0, source_.topics.size() - 1));
    auto& [name, topic] = *std::next(source_.topics.begin(), chosen);
    const uint64_t kind = world_.random(0, 99);
    if (kind < 80) {
      produce(name);
    } else if (kind < 82) {
      ++fields_;
    } else if (kind < 84) {
      // More partitions would move the keys of an upsert.
      if (mode_ != "upsert") topic.partitions.emplace_back();
    } else if (kind < 86) {
      if (!source_.topics.contains("c")) create_topic("c");
    } else if (kind < 90) {
      topic.is_offline = !topic.is_offline;
    } else if (kind < 92) {
      ++source_.interruptions;
      source_.is_down = !source_.is_down && world_.chance(0.5);
    } else {
      pipes_.break_something();
    }
    pipes_.wait(Millis(world_.random(0, world_.chance(0.1) ? 2000 : 200)));
  }

  void end_round(bool was_recreated) {
    source_.is_down = false;
    for (auto& [name, topic] : source_.topics) topic.is_offline = false;
    pipes_.heal();
    Status synced = pipes_.sync();
    if (was_recreated) {
      const std::string error = pipes_.status().first_error();
      pipes_.expect(!synced.ok() && error.contains("resync"),
                    "a recreated topic has not stopped its target: " + error);
      pipes_.order(model::PipelineAction::kResync, {"a"}).value();
      synced = pipes_.sync();
    }
    pipes_.expect(synced.ok(),
                  synced.ok() ? "" : synced.error().message + ": " + pipes_.status().first_error());
    for (const auto& [name, topic] : source_.topics) {
      if (pipes_.violation().empty()) check_target(name, topic);
    }
  }

  static std::string number_in(const Message& message) {
    const std::string_view text = as_text(message.value.value());
    return std::string(text.substr(5, text.find(',') - 5));
  }

  std::multiset<std::string> expected_rows(const ModelTopic& topic) const {
    std::multiset<std::string> rows;
    std::map<std::string, std::string> latest;
    for (const std::vector<Message>& partition : topic.partitions) {
      for (const Message& message : partition) {
        const std::string key(as_text(message.key.value()));
        if (mirrors()) {
          rows.insert(fmt::format("{}@{} {} {}", message.partition, message.offset, key,
                                  message.value ? as_text(*message.value) : ""));
        } else if (!message.value) {
          latest.erase(key);
        } else if (mode_ == "upsert") {
          latest[key] = number_in(message);
        } else {
          rows.insert(as_text(*message.value).starts_with("bad") ? std::string(as_text(*message.value))
                                                                 : number_in(message));
        }
      }
    }
    for (const auto& [key, number] : latest) rows.insert(number);
    return rows;
  }

  void check_target(const std::string& name, const ModelTopic& topic) {
    const auto text = [](const NamedRow& row, const char* column) {
      return row.contains(column) ? std::string(as_text(row.at(column).get<Buffer>())) : "";
    };
    std::multiset<std::string> found;
    if (mirrors()) {
      for (const NamedChange& change : pipes_.log({"mirror", name}))
        found.insert(fmt::format("{}@{} {} {}", change.bucket, change.offset, text(change.row, "key"),
                                 text(change.row, "value")));
    } else if (pipes_.has_table({"mirror", name})) {
      for (const NamedRow& row : pipes_.rows({"mirror", name}))
        found.insert(std::to_string(row.at("v").get<int64_t>()));
    }
    if (pipes_.has_table({"mirror", name + "_dlq"})) {
      for (const NamedRow& row : pipes_.rows({"mirror", name + "_dlq"})) found.insert(text(row, "value"));
    }
    pipes_.expect_equal(name, found, expected_rows(topic));
  }

  const std::string mode_;
  async::SimWorld world_;
  ModelTopics source_;
  int64_t next_value_ = 0;
  int fields_ = 0;
  PipelineWorld pipes_;
};

TEST(TypedTopicSimulation, ManySeeds) {
  for (const uint64_t seed : seeds(30, 10'000))
    ASSERT_EQ(TopicScenario(seed, seed % 2 == 0 ? "append" : "upsert").run(), "") << run_again(seed);
}

TEST(TopicMirrorSimulation, ManySeeds) {
  for (const uint64_t seed : seeds(20, 5000))
    ASSERT_EQ(TopicScenario(seed, "mirror").run(), "") << run_again(seed);
}

class OfflineTopicSimulation : public ::testing::TestWithParam<std::string> {};

TEST_P(OfflineTopicSimulation, HoldsUpNoOtherTopic) {
  TopicScenario scenario(1, GetParam());
  PipelineWorld& pipes = scenario.pipes();
  ASSERT_TRUE(pipes.sync().ok());
  scenario.source().topics.at("a").is_offline = true;
  for (int records = 0; records < 20; ++records) scenario.produce("b");
  pipes.wait(30s);
  scenario.produce("b");
  ASSERT_TRUE(pipes.sync({.targets = {"b"}}).ok());
  scenario.check_target("b");
  EXPECT_EQ(pipes.violation(), "");
  pipes.wait(20s);

  const model::PipelineStatus status = pipes.status();
  const model::IngestTableReport& offline = status.report.tables.at(0);
  const model::IngestTableReport& current = status.report.tables.at(1);
  EXPECT_EQ(status.first_error(), "topic a: partition 0 has no leader");
  EXPECT_EQ(offline.retrying, "partition 0 has no leader");
  EXPECT_THAT(status.reader_warning(offline), ::testing::HasSubstr("may be stale"));
  EXPECT_EQ(status.reader_warning(current), "");
  if (GetParam() == "mirror") {
    EXPECT_GT(model::lag_of(status, offline), Millis(40s));
    EXPECT_EQ(model::lag_of(status, current), Millis(0));
    EXPECT_FALSE(offline.mirror->ready);
    EXPECT_TRUE(current.mirror->ready) << current.mirror->not_ready;
  }
  EXPECT_THAT(pipes.sync({.targets = {"b", "c"}}).error().message, ::testing::HasSubstr("'c'"));
  EXPECT_EQ(pipes.sync({.targets = {"a"}}).code(), ErrorCode::kRequestTimeOut);
  scenario.source().topics.at("a").is_offline = false;
  EXPECT_TRUE(pipes.sync().ok());
}

INSTANTIATE_TEST_SUITE_P(Modes, OfflineTopicSimulation, ::testing::Values("append", "mirror"));

TEST(TopicMirrorSimulation, ATopicThatWasStoppedMustStillReachAnOpenSync) {
  TopicScenario scenario(1, "mirror");
  PipelineWorld& pipes = scenario.pipes();
  ModelTopic& slow = scenario.source().topics.at("a");
  ModelTopic& stopped = scenario.source().topics.at("b");
  ASSERT_TRUE(pipes.sync().ok());
  slow.is_offline = true;
  stopped.id = -stopped.id;
  pipes.wait(10s);
  ASSERT_EQ(pipes.status().report.tables.at(1).state, model::IngestTableState::kStopped);
  const auto poll = [&pipes](const model::PipelineSync& wait) {
    return pipes.run(client::sync_pipeline(pipes.connection(), kPipeline, wait, pipes.until())).value();
  };
  const model::PipelineSync wait = poll({});
  pipes.wait(10s);

  stopped.id = -stopped.id;
  for (int records = 0; records < 20; ++records) scenario.produce("b");
  stopped.is_offline = true;
  pipes.wait(10s);
  slow.is_offline = false;
  pipes.wait(30s);
  ASSERT_NE(pipes.status().report.tables.at(1).state, model::IngestTableState::kStopped);
  EXPECT_FALSE(poll(wait).reached);

  stopped.is_offline = false;
  ASSERT_TRUE(pipes.sync(wait).ok());
  scenario.check_target("b");
  EXPECT_EQ(pipes.violation(), "");
}

TEST(TypedTopicSimulation, AReplacedWorkerCannotAlterItsTable) {
  TopicScenario scenario(1, "append");
  PipelineWorld& pipes = scenario.pipes();
  ASSERT_TRUE(pipes.sync().ok());
  client::Admin old = pipes.children().admin_of_newest_worker(pipes.connection());
  const auto add = [&](const char* column) {
    return pipes.run(old.add_columns({"mirror", "a"}, {{column, model::DataType::integer()}}, pipes.until()));
  };
  EXPECT_TRUE(add("early").ok());
  pipes.order(model::PipelineAction::kResume).value();
  EXPECT_EQ(add("late").code(), ErrorCode::kInvalidUpdateVersion);
}

}  // namespace
}  // namespace strom::sim

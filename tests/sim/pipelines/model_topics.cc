#include "tests/sim/pipelines/model_topics.h"

#include "ingest/topic/history.h"

namespace strom::sim {

using async::Task;
using namespace ingest::topic_mirror;
using namespace ingest::topic;

namespace {

Status check_cluster(const ModelTopics& cluster) {
  return cluster.is_down ? Error{ErrorCode::kNetwork, "all brokers are down"} : Status();
}

class ModelReader final : public TopicReader {
 public:
  ModelReader(ModelTopics& cluster, ingest::Worker& worker, std::string name)
      : cluster_(cluster), worker_(worker), name_(std::move(name)) {}

  Task<Result<TopicStatus>> describe(std::vector<PartitionState>) override {
    const ModelTopic& topic = *STROM_CO_TRY(co_await ask());
    TopicStatus status{fmt::format("topic ID {}", topic.id)};
    for (const auto& records : topic.partitions) status.partitions.push_back({.end = std::ssize(records)});
    co_return status;
  }

  Task<Status> start(std::vector<PartitionState> partitions) override {
    next_.clear();
    for (const PartitionState& partition : partitions) next_.push_back(partition.next);
    co_return Status();
  }

  Task<Result<Fetched>> poll() override {
    const ModelTopic& topic = *STROM_CO_TRY(co_await ask());
    Fetched fetched{.interrupted =
                        std::exchange(interruptions_, cluster_.interruptions) != cluster_.interruptions};
    for (size_t i = 0; !fetched.interrupted && i < std::min(next_.size(), topic.partitions.size()); ++i) {
      const auto most = static_cast<int64_t>(cluster_.world.random(1, 6));
      const int64_t end = std::min<int64_t>(std::ssize(topic.partitions[i]), next_[i] + most);
      for (; next_[i] < end; ++next_[i]) fetched.messages.push_back(topic.partitions[i][next_[i]]);
      fetched.reached[static_cast<int32_t>(i)] = next_[i];
    }
    co_return fetched;
  }

  Task<Result<PartitionChecksums>> checksums_at(PartitionOffsets offsets) override {
    const ModelTopic& topic = *STROM_CO_TRY(co_await ask());
    PartitionChecksums checksums;
    for (const auto& [partition, offset] : offsets) {
      if (partition < std::ssize(topic.partitions) && offset < std::ssize(topic.partitions[partition]))
        checksums[partition] = sample_of(topic.partitions[partition][offset]).checksum;
    }
    co_return checksums;
  }

  Task<void> close() override { co_return; }

 private:
  Task<Result<const ModelTopic*>> ask() {
    co_await worker_.pause(Millis(cluster_.world.random(1, 100)));
    STROM_CO_TRY(check_cluster(cluster_));
    const ModelTopic& topic = cluster_.topics.at(name_);
    if (topic.is_offline) co_return Error{ErrorCode::kNetwork, "partition 0 has no leader"};
    co_return &topic;
  }

  ModelTopics& cluster_;
  ingest::Worker& worker_;
  const std::string name_;
  std::vector<int64_t> next_;
  uint64_t interruptions_ = cluster_.interruptions;
};

Result<std::vector<std::string>> topic_names(const ModelTopics& cluster) {
  STROM_TRY(check_cluster(cluster));
  std::vector<std::string> names;
  names.reserve(cluster.topics.size());
  for (const auto& [name, topic] : cluster.topics) names.push_back(name);
  return names;
}

class ModelTopicSource final : public TopicSource {
 public:
  ModelTopicSource(ModelTopics& cluster, ingest::Worker& worker) : cluster_(cluster), worker_(worker) {}
  Task<Result<std::vector<std::string>>> list() override { co_return topic_names(cluster_); }
  std::unique_ptr<TopicReader> reader(const std::string& topic) override {
    return std::make_unique<ModelReader>(cluster_, worker_, topic);
  }

 private:
  ModelTopics& cluster_;
  ingest::Worker& worker_;
};

class ModelAdmin final : public SourceAdmin {
 public:
  explicit ModelAdmin(const ModelTopics& cluster) : cluster_(cluster) {}
  Result<std::vector<std::string>> list() override { return topic_names(cluster_); }

  Status survey(std::span<TopicSurvey> surveys, bool) override {
    STROM_TRY(check_cluster(cluster_));
    for (TopicSurvey& survey : surveys) {
      const ModelTopic& topic = cluster_.topics.at(survey.name);
      survey.topic_id = std::to_string(topic.id);
      survey.cluster_id = "source";
      if (survey.wants_settings) survey.settings.emplace().entries.push_back({"cleanup.policy", "delete"});
      if (topic.is_offline) survey.error = "partition 0 has no leader";
      survey.partitions.resize(topic.partitions.size());
      for (size_t i = topic.is_offline ? 1 : 0; i < topic.partitions.size(); ++i) {
        survey.partitions[i].known = true;
        survey.partitions[i].end = survey.partitions[i].stable = std::ssize(topic.partitions[i]);
      }
    }
    return {};
  }

 private:
  const ModelTopics& cluster_;
};

class ModelFetcher final : public SourceFetcher {
 public:
  explicit ModelFetcher(ModelTopics& cluster) : cluster_(cluster) {}

  void refresh(const std::string&) const override {}
  void start(const std::string& topic, int32_t partition, int64_t offset) override {
    STROM_CHECK(places_.emplace(std::pair(topic, partition), Place{offset}).second,
                "a partition is started once");
  }
  void stop(const std::string& topic, int32_t partition) override { places_.erase({topic, partition}); }
  size_t started() const override { return places_.size(); }
  uint64_t takes() const override { return takes_; }
  uint64_t interruptions(std::string_view, int32_t) override { return cluster_.interruptions; }

  std::span<const FetchedRun> take() override {
    ++takes_;
    runs_.clear();
    taken_.clear();
    for (auto& [name, place] : places_) {
      const auto& [entry, topic] = *cluster_.topics.find(name.first);
      const int32_t index = name.second;
      if (cluster_.is_down || (topic.is_offline && index == 0) || index >= std::ssize(topic.partitions) ||
          cluster_.world.chance(0.7))
        continue;
      const std::vector<Message>& log = topic.partitions[index];
      if (place.next > std::ssize(log)) {
        runs_.push_back({.topic = entry, .partition = index, .error = "the offset is out of range"});
      } else if (place.next < std::ssize(log)) {
        const auto most = static_cast<int64_t>(cluster_.world.random(1, 6));
        const int64_t count = std::min<int64_t>(std::ssize(log) - place.next, most);
        runs_.push_back({entry, index, 0, keep(std::span(log).subspan(place.next, count))});
        place = {place.next + count};
      } else if (!std::exchange(place.ended, true)) {
        runs_.push_back({.topic = entry, .partition = index, .end = place.next});
      }
    }
    return runs_;
  }

 private:
  struct Place {
    int64_t next = 0;
    bool ended = false;
  };
  struct Taken {
    std::vector<Message> messages;
    std::vector<kafka::Record> records = {};
  };

  std::span<const kafka::Record> keep(std::span<const Message> messages) {
    Taken& taken = taken_.emplace_back(Taken{{messages.begin(), messages.end()}});
    for (const Message& message : taken.messages) {
      taken.records.push_back({model::Offset(message.offset), message.timestamp_ms,
                               ByteView(message.key.value()),
                               message.value ? std::optional<ByteView>(*message.value) : std::nullopt});
    }
    return taken.records;
  }

  ModelTopics& cluster_;
  std::map<std::pair<std::string, int32_t>, Place> places_;
  uint64_t takes_ = 0;
  std::deque<Taken> taken_;
  std::vector<FetchedRun> runs_;
};

}  // namespace

void ModelTopics::produce(const std::string& topic, size_t partition, std::string_view key,
                          std::optional<std::string> value) {
  std::vector<Message>& log = topics.at(topic).partitions.at(partition);
  log.push_back({static_cast<int32_t>(partition), std::ssize(log), world.clock().wall_ms(),
                 Buffer(key.begin(), key.end()),
                 value ? std::optional(Buffer(value->begin(), value->end())) : std::nullopt});
}

std::unique_ptr<TopicSource> ModelTopics::open_source(ingest::Worker& worker) {
  return std::make_unique<ModelTopicSource>(*this, worker);
}

SourceClients ModelTopics::mirror_clients() {
  return {[this]() -> Result<std::unique_ptr<SourceAdmin>> {
            STROM_TRY(check_cluster(*this));
            return {std::make_unique<ModelAdmin>(*this)};
          },
          [this](SourceFetcher::Pace) -> Result<std::unique_ptr<SourceFetcher>> {
            return {std::make_unique<ModelFetcher>(*this)};
          }};
}

}  // namespace strom::sim

#include "ingest/topic_mirror/topic_state.h"

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr int kMirroredTopicsVersion = 1;

model::Json mirrored_topic_json(const std::string& name, const MirroredTopic& state, bool with_partitions) {
  model::Json json{{"topic", name},
                   {"resync", state.resync},
                   {"table_id", state.table_id},
                   {"topic_id", state.topic_id},
                   {"cluster_id", state.cluster_id},
                   {"copied", state.copied}};
  if (state.compacted) json["complete_ms"] = state.complete_ms;
  if (!state.lost.empty()) json["lost"] = state.lost;
  for (const model::ShardRange& gap : state.gaps)
    json["gaps"].push_back(model::Json::array({gap.shard, gap.from, gap.to}));
  if (!with_partitions) return json;
  for (const MirroredPartition& partition : state.partitions) {
    const topic::Sample last = partition.last.value_or(topic::Sample{-1, 0});
    model::Json numbers = model::Json::array({partition.next, last.offset, last.checksum});
    if (partition.mark.time_ms >= 0) {
      numbers.push_back(partition.mark.time_ms);
      numbers.push_back(partition.mark.value);
    }
    json["partitions"].push_back(std::move(numbers));
  }
  return json;
}

// Throws if a member is missing or has another type.
MirroredTopic mirrored_topic_from(const model::Json& json) {
  MirroredTopic state;
  json.at("resync").get_to(state.resync);
  json.at("table_id").get_to(state.table_id);
  json.at("topic_id").get_to(state.topic_id);
  json.at("cluster_id").get_to(state.cluster_id);
  json.at("copied").get_to(state.copied);
  state.compacted = json.contains("complete_ms");
  state.complete_ms = json.value("complete_ms", int64_t{0});
  state.lost = json.value("lost", "");
  for (const model::Json& gap : json.value("gaps", model::Json::array()))
    state.gaps.push_back({gap.at(0).get<std::string>(), gap.at(1).get<int64_t>(), gap.at(2).get<int64_t>()});
  for (const model::Json& numbers : json.value("partitions", model::Json::array())) {
    MirroredPartition& partition = state.partitions.emplace_back();
    numbers.at(0).get_to(partition.next);
    const topic::Sample last{numbers.at(1).get<int64_t>(), numbers.at(2).get<uint32_t>()};
    if (last.offset >= 0) partition.last = last;
    if (numbers.size() > 3) partition.mark = {numbers.at(3).get<int64_t>(), numbers.at(4).get<int64_t>()};
  }
  return state;
}

}  // namespace

std::string mirrored_topics_to_json(const MirroredTopics& topics, bool with_partitions) {
  model::Json list = model::Json::array();
  for (const auto& [name, state] : topics) list.push_back(mirrored_topic_json(name, state, with_partitions));
  return model::dump_json({{"version", kMirroredTopicsVersion}, {"mirrored_topics", std::move(list)}});
}

Result<MirroredTopics> parse_mirrored_topics(std::string_view text) {
  MirroredTopics topics;
  if (text.empty()) return topics;
  const model::Json json = STROM_TRY(model::parse_json_object(text, ErrorCode::kInvalidConfig));
  try {
    if (json.at("version") != kMirroredTopicsVersion)
      return make_error(ErrorCode::kInvalidConfig,
                        "the checkpoint is of a newer release; upgrade this server");
    for (const model::Json& one : json.at("mirrored_topics"))
      topics.emplace(one.at("topic").get<std::string>(), mirrored_topic_from(one));
  } catch (const model::Json::exception& failure) {
    return make_error(ErrorCode::kInvalidConfig, "invalid checkpoint of mirrored topics: {}", failure.what());
  }
  return topics;
}

}  // namespace strom::ingest::topic_mirror

#include "ingest/topic/state.h"

#include <span>

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::ingest::topic {

namespace {

constexpr int kStateVersion = 1;

// The members after the mark are optional. Throws as state_from() does.
PartitionState partition_from(const model::Json& json) {
  const auto numbers = json.get<std::array<int64_t, 5>>();
  PartitionState state{numbers[0], numbers[1], numbers[2], {numbers[3], numbers[4]}};
  const auto sample_at = [&](size_t i) {
    return Sample{json.at(i).at(0).get<int64_t>(), json.at(i).at(1).get<uint32_t>()};
  };
  if (json.size() > 5) json.at(5).get_to(state.reread_end);
  if (json.size() > 6 && !json.at(6).is_null()) state.latest = sample_at(6);
  for (size_t i = 7; i < json.size(); ++i) state.samples.push_back(sample_at(i));
  return state;
}

model::Json partition_json(const PartitionState& state, size_t max_samples) {
  model::Json json{state.next, state.era, state.first, state.mark.time_ms, state.mark.value};
  const auto pair = [](Sample sample) { return model::Json{sample.offset, sample.checksum}; };
  const size_t kept = std::min(max_samples, state.samples.size());
  if (kept > 0 || state.reread_end > 0) json.push_back(state.reread_end);
  if (kept > 0) json.push_back(state.latest ? pair(*state.latest) : model::Json());
  for (const Sample& sample : std::span(state.samples).last(kept)) json.push_back(pair(sample));
  return json;
}

// Throws if a member is missing or has another type.
TopicState state_from(const model::Json& json) {
  TopicState state;
  json.at("table").get_to(state.table);
  json.at("letter_table").get_to(state.letter_table);
  json.at("identity").get_to(state.identity);
  json.at("own_table").get_to(state.own_table);
  json.at("resync").get_to(state.resync);
  json.at("erasing").get_to(state.erasing);
  json.at("letters_in_doubt").get_to(state.letters_in_doubt);
  json.at("rows").get_to(state.row_positions);
  json.at("letters").get_to(state.letter_positions);
  json.at("schemas").get_to(state.schemas);
  state.rescaled_column = json.value("rescaled", "");
  if (json.contains("key_changes")) json.at("key_changes").get_to(state.key_changes);
  if (json.contains("keyless")) state.keyless_records = json.at("keyless").get<int64_t>();
  for (const model::Json& partition : json.at("partitions"))
    state.partitions.push_back(partition_from(partition));
  return state;
}

}  // namespace

std::string states_to_json(const TopicStates& states, size_t max_samples) {
  model::Json topics = model::Json::object();
  for (const auto& [topic, state] : states) {
    model::Json partitions = model::Json::array();
    for (const PartitionState& one : state.partitions) partitions.push_back(partition_json(one, max_samples));
    topics[topic] = {{"table", state.table},
                     {"letter_table", state.letter_table},
                     {"identity", state.identity},
                     {"own_table", state.own_table},
                     {"resync", state.resync},
                     {"erasing", state.erasing},
                     {"letters_in_doubt", state.letters_in_doubt},
                     {"rows", state.row_positions},
                     {"letters", state.letter_positions},
                     {"schemas", state.schemas},
                     {"partitions", std::move(partitions)}};
    if (!state.rescaled_column.empty()) topics[topic]["rescaled"] = state.rescaled_column;
    if (!state.key_changes.empty()) topics[topic]["key_changes"] = state.key_changes;
    if (state.keyless_records) topics[topic]["keyless"] = *state.keyless_records;
  }
  return model::dump_json({{"version", kStateVersion}, {"topics", std::move(topics)}});
}

Result<TopicStates> parse_states(std::string_view text) {
  TopicStates states;
  if (text.empty()) return states;
  const model::Json json = STROM_TRY(model::parse_json_object(text, ErrorCode::kInvalidConfig));
  try {
    if (json.at("version") != kStateVersion)
      return make_error(ErrorCode::kInvalidConfig,
                        "the checkpoint is of a newer release; upgrade this server");
    for (const auto& topic : json.at("topics").items())
      states.emplace(topic.key(), state_from(topic.value()));
  } catch (const model::Json::exception& failure) {
    return make_error(ErrorCode::kInvalidConfig, "invalid checkpoint of topics: {}", failure.what());
  }
  return states;
}

}  // namespace strom::ingest::topic

#include "ingest/topic_mirror/topic_admission.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/display_text.h"
#include "client/admin.h"
#include "ingest/topic_mirror/targets.h"
#include "kafka/config/settings.h"
#include "model/topic.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

constexpr auto kKafkasOwnTopics =
    std::to_array<std::string_view>({"__cluster_metadata", "__consumer_offsets", "__remote_log_metadata",
                                     "__share_group_state", "__transaction_state"});

Admission skipped_for_name(const std::string& name, const std::string& reason) {
  return {model::mirror_action::kSkip,
          model::MirrorFinding{"name_collision", "topic " + name, "it is not mirrored, because " + reason,
                               "Free the name, or copy the topic under another one with MirrorMaker."}};
}

Admission refused_target(const std::string& name, std::string code, std::string message, std::string remedy) {
  return {model::mirror_action::kRefuse, model::MirrorFinding{std::move(code), "topic " + name,
                                                              std::move(message), std::move(remedy), true}};
}

// Returns a table option of --set that an existing topic lacks, and that only a new one would get.
std::optional<std::string> unmet_table_option(const model::Pipeline& pipeline,
                                              const model::TableInfo& target) {
  for (const auto& [key, value] : pipeline.table_properties) {
    const auto follows = [&key](const kafka::Setting& setting) {
      return setting.kind != kafka::Setting::Kind::kTableOption && setting.property() == key;
    };
    if (!model::is_table_property(key) || std::ranges::any_of(kafka::topic_settings(), follows)) continue;
    const std::string* present = target.properties.find(key);
    if (present == nullptr || *present != value) return fmt::format("{}={}", excerpt(key), excerpt(value));
  }
  return std::nullopt;
}

Task<Result<Admission>> admit_existing_topic(Worker& worker, model::TableInfo target, CandidateTopic source) {
  const auto& [name, partitions, is_mirror] = source;
  if (const auto mark = model::mirror_of(target.properties)) {
    if (mark->id == worker.pipeline().id) co_return Admission{model::mirror_action::kKeep};
    co_return refused_target(name, "target_mirrored",
                             fmt::format("pipeline {} mirrors it already", mark->pipeline),
                             "Leave it out with --exclude.");
  }
  // Two mirrors in a circle would leave a topic that no client can write.
  if (is_mirror) {
    co_return refused_target(
        name, "source_is_mirror",
        "the source only has a mirror of it, and this cluster may have the original",
        "Check --from, or leave it out with --exclude. To move back, first promote it in the source.");
  }
  const std::string remedy = fmt::format(
      "Check that --from is the source and this cluster the destination. Then leave it out with "
      "--exclude, or run `strom table drop {}` if it is not needed here.",
      target.path);
  client::Admin admin(worker.connection());
  const auto ends = STROM_CO_TRY(
      co_await admin.offsets({target.path, std::nullopt}, client::Position::latest(), worker.deadline()));
  if (std::ranges::any_of(ends, [](model::Offset end) { return end.value > 0; })) {
    co_return refused_target(name, "target_has_records",
                             "it already exists in this cluster and has records, so the offsets would differ",
                             remedy);
  }
  if (ends.size() > partitions) {
    co_return refused_target(
        name, "target_partitions",
        fmt::format("it already exists in this cluster with {} partitions, and has {} in the source",
                    ends.size(), partitions),
        remedy);
  }
  if (const auto option = unmet_table_option(worker.pipeline(), target)) {
    co_return refused_target(name, "target_options",
                             fmt::format("it already exists in this cluster without {}", *option), remedy);
  }
  co_return Admission{model::mirror_action::kAdopt};
}

}  // namespace

model::TablePath topic_target(const Worker& worker, std::string_view topic) {
  return {worker.options().get(option::kKafkaDatabase), model::topic_table_name(topic)};
}

bool mirrors_topic(const model::Pipeline& pipeline, const topic::TopicFilter& filter,
                   const std::string& name) {
  if (!name.starts_with("__")) return filter.selects(name);
  model::Pipeline explicit_part{.name = pipeline.name, .exclude = pipeline.exclude};
  std::ranges::copy_if(pipeline.include, std::back_inserter(explicit_part.include),
                       [](const std::string& pattern) { return pattern.starts_with("__"); });
  const auto narrower = topic::TopicFilter::make(explicit_part);
  return !contains(kKafkasOwnTopics, name) && narrower.ok() && narrower->matches(name);
}

std::optional<model::MirrorFinding> internal_topic_finding(const std::string& name, bool mirrored) {
  model::MirrorFinding finding{"internal_topic", "topic " + name, ""};
  if (contains(kKafkasOwnTopics, name)) {
    finding.message = "it is internal to Kafka, and is not mirrored";
  } else if (!mirrored) {
    finding.message = "its name starts with __, so it counts as internal and is not mirrored";
    finding.remedy = "To mirror it, add a --topics pattern that starts with __.";
  } else if (name == "_schemas") {
    finding.message = "it is mirrored, but Strom's built-in schema registry does not read it";
    finding.remedy = "Copy the schemas with --registry URL, or move your registry with this topic.";
  } else if (name.starts_with("_confluent") || name == "heartbeats" || name.ends_with(".heartbeats") ||
             (name.ends_with(".internal") && (name.starts_with("mm2-") || name.contains(".checkpoints.")))) {
    finding.message =
        "it looks like a topic of the brokers' platform or of MirrorMaker, and cannot be promoted "
        "while they write it";
    finding.remedy = "Leave it out with --exclude, unless its writer moves too.";
  } else {
    return std::nullopt;
  }
  return finding;
}

Task<Result<Admission>> admit_topic(Worker& worker, CandidateTopic source) {
  const std::string& name = source.name;
  auto target = STROM_CO_TRY(co_await find_mirror_target(worker, topic_target(worker, name)));
  if (target && target->options.topic.name == name)
    co_return co_await admit_existing_topic(worker, *std::move(target), source);
  if (target) {
    co_return skipped_for_name(
        name,
        fmt::format("it needs the table {}, which {}", target->path,
                    target->is_topic() ? "holds topic " + target->options.topic.name : "already exists"));
  }
  if (const auto path = model::table_named_like(name)) {
    const auto table = STROM_CO_TRY(co_await find_mirror_target(worker, *path));
    if (table && !table->is_topic())
      co_return skipped_for_name(name, fmt::format("Kafka clients read the table {} under that name", *path));
  }
  co_return Admission();
}

Task<Result<Admission>> admit_new_topic(Worker& worker, CandidateTopic source,
                                        std::map<std::string, std::string>& owners) {
  const std::string& name = source.name;
  const std::string table = topic_target(worker, name).to_string();
  if (const auto owner = owners.find(table); owner != owners.end())
    co_return skipped_for_name(name,
                               fmt::format("it needs the table {}, as topic {} does", table, owner->second));
  if (owners.size() >= model::kMaxPipelineTables) {
    co_return refused_target(name, "too_many_topics",
                             fmt::format("a pipeline can have {} topics", model::kMaxPipelineTables),
                             "Split --topics among several pipelines.");
  }
  Admission admission = STROM_CO_TRY(co_await admit_topic(worker, source));
  if (!admission.finding) owners[table] = name;
  co_return admission;
}

}  // namespace strom::ingest::topic_mirror

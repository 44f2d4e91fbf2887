#include "ingest/topic/driver.h"

#include "ingest/names.h"
#include "ingest/secrets.h"
#include "ingest/target.h"
#include "ingest/topic/feed.h"
#include "ingest/topic/topic_filter.h"
#include "model/pipeline_registry.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

constexpr size_t kMaxTopics = model::kMaxPipelineTables / 2;

MapperOptions mapping_of(const model::Pipeline& pipeline) {
  namespace setting = model::pipeline_setting;
  const std::string mode = pipeline.setting(setting::kMode);
  return {.mode = mode == "debezium" ? Mode::kDebezium
                  : mode == "upsert" ? Mode::kUpsert
                                     : Mode::kAppend,
          .format = pipeline.setting(setting::kFormat, "json"),
          .key_format = pipeline.setting(setting::kKeyFormat),
          .placeholder = pipeline.setting(setting::kUnchangedPlaceholder, kDefaultPlaceholder),
          .nulls_bad_values = pipeline.setting(setting::kOnBadValue) == "null"};
}

bool uses_registry(const MapperOptions& mapping) {
  return mapping.format == "registry" || mapping.key_format == "registry";
}

// The server's credentials are never sent to a URL that a pipeline names.
Result<registry::SchemaSourceOptions> registry_of(const model::Pipeline& pipeline, const Options& options) {
  namespace setting = model::pipeline_setting;
  const std::string named = pipeline.setting(setting::kRegistry);
  if (named == model::kBuiltinRegistry || !uses_registry(mapping_of(pipeline)))
    return registry::SchemaSourceOptions();
  if (!named.empty()) {
    STROM_TRY(read_source_password(pipeline, options));  // This checks all files of the pipeline.
    return registry::SchemaSourceOptions{named, pipeline.setting(setting::kRegistryCredentialsFile),
                                         pipeline.setting(setting::kRegistryCaFile),
                                         "--registry-credentials-file"};
  }
  const std::string& url = options.get(option::kRegistryUrl);
  if (url.empty() && !pipeline.from.empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "the schema IDs in Kafka's records belong to the registry of their producers; give `strom ingest "
        "create` or `alter` --registry URL, or --registry builtin if they use Strom's");
  }
  return registry::SchemaSourceOptions{url, options.get(option::kRegistryCredentialsPath),
                                       options.get(option::kRegistryCaPath)};
}

// What a pipeline reads.
struct Inputs {
  TopicFilter filter;
  std::unique_ptr<TopicSource> source;
  std::unique_ptr<registry::SchemaSource> schemas;

  static Result<Inputs> open(Worker& worker, BlockingCalls& calls,
                             std::unique_ptr<TopicSource> source = nullptr) {
    Inputs inputs;
    inputs.filter = STROM_TRY(TopicFilter::make(worker.pipeline()));
    const bool own = worker.pipeline().source() == model::PipelineSource::kOwnTopics;
    if (source == nullptr)
      source = STROM_TRY(own ? open_own_topics(worker) : open_kafka_topics(worker, calls));
    inputs.source = std::move(source);
    const registry::SchemaSourceOptions schemas = STROM_TRY(registry_of(worker.pipeline(), worker.options()));
    inputs.schemas = STROM_TRY(registry::open_schema_source(schemas, worker.connection()));
    return inputs;
  }

  Task<Result<std::vector<std::string>>> topics() const {
    std::vector<std::string> names = STROM_CO_TRY(co_await source->list());
    std::erase_if(names, [&](const std::string& name) { return !filter.selects(name); });
    std::ranges::sort(names);
    co_return names;
  }
};

std::vector<model::SourceWarning> warnings_of(size_t topics) {
  std::vector<model::SourceWarning> warnings;
  if (topics == 0)
    warnings.push_back({"no_topics", "no topic matches yet",
                        "Create a topic, or check that --topics matches whole names. It is a regular "
                        "expression, so separate names with |."});
  return warnings;
}

std::optional<model::SourceWarning> keyless_warning(const TopicStates& states, const TopicFilter& filter) {
  constexpr size_t kMaxNamed = 5;
  std::vector<std::string> topics;
  for (const auto& [topic, state] : states) {
    if (state.keyless_records > 0 && filter.selects(topic)) topics.push_back(topic);
  }
  if (topics.empty()) return std::nullopt;
  const size_t named = std::min(topics.size(), kMaxNamed);
  return model::SourceWarning{
      "no_key",
      fmt::format("events without a key were skipped in {}{}",
                  fmt::join(std::span(topics).first(named), ", "),
                  named < topics.size() ? fmt::format(" and {} more topics", topics.size() - named) : ""),
      "Name a key in Debezium's message.key.columns and have it snapshot the table again, or keep the events "
      "with a second pipeline in --mode append."};
}

std::vector<model::PipelineTable> owned_tables(const TopicStates& states) {
  std::vector<model::PipelineTable> tables;
  for (const auto& [topic, state] : states) {
    tables.push_back({topic, state.table});
    tables.push_back({topic, state.letter_table});
  }
  return tables;
}

// Adds a state with two table names for each topic that has none. Fails if it leaves some out because of
// kMaxTopics.
Status name_tables(const std::vector<std::string>& topics, TopicStates& states) {
  std::vector<model::PipelineTable> taken = owned_tables(states);
  const auto take = [&](const std::string& wanted) {
    taken.push_back({.table = target_name(wanted, taken)});
    return taken.back().table;
  };
  Status status;
  for (const std::string& topic : topics) {
    if (states.contains(topic)) continue;
    if (states.size() < kMaxTopics) {
      states[topic].table = take(topic);
    } else {
      status = make_error(ErrorCode::kInvalidConfig,
                          "a pipeline can have {} topics; split --topics among several", kMaxTopics);
    }
  }
  for (auto& [topic, state] : states) {
    if (state.letter_table.empty()) state.letter_table = take(state.table + "_dlq");
  }
  return status;
}

// Runs a feed for each topic. The states of topics that are no longer selected stay in the checkpoint.
class TypedTopics final : public Supervisor {
 public:
  TypedTopics(Worker& worker, BlockingCalls& calls, const Inputs& inputs, TopicStates stored)
      : Supervisor(worker, "topic"),
        inputs_(inputs),
        checkpoints_(*this, std::move(stored)),
        context_{*this, calls, *inputs.source, *inputs.schemas, checkpoints_, mapping_of(worker.pipeline())} {
    const std::string on_bad_record = worker.pipeline().setting(model::pipeline_setting::kOnBadRecord);
    context_.keeps_dead_letters =
        on_bad_record.empty() ? context_.mapping.mode == Mode::kAppend : on_bad_record == "dead-letter";
  }

 private:
  Pace pace() const override {
    const Millis interval =
        std::min<Millis>(kRefreshInterval, worker_.options().get(option::kIngestCheckpointInterval));
    return {interval, Millis(50), interval};
  }

  Task<Result<Listing>> list(int64_t /*sync*/) override {
    const std::vector<std::string> topics = STROM_CO_TRY(co_await inputs_.topics());
    TopicStates states = checkpoints_.states();
    Listing listing{.refusals = std::vector<model::IngestTableReport>()};
    if (const Status named = name_tables(topics, states); !named.ok()) {
      const auto first =
          std::ranges::find_if(topics, [&](const std::string& topic) { return !states.contains(topic); });
      listing.refusals->push_back(refusal({*first, *first}, named.error().message));
    }
    listing.has_added = states.size() > checkpoints_.states().size();
    for (const auto& [topic, state] : states) checkpoints_.put(topic, state);
    co_return listing;
  }

  bool needs_restart(const Error& /*error*/) const override { return true; }

  model::PipelineCheckpoint checkpoint() override {
    const TopicStates& states = checkpoints_.states();
    model::PipelineCheckpoint checkpoint{.tables = owned_tables(states), .state = states_to_json(states)};
    for (const auto& [topic, state] : states) {
      if (state.own_table < 0 || !inputs_.filter.selects(topic)) continue;
      for (const PartitionState& partition : state.partitions)
        checkpoint.topic_offsets[model::TableId(state.own_table)].emplace_back(partition.next);
    }
    // The coordinator still adds the version and the time.
    constexpr size_t kMaxBytes = model::kMaxPipelineCheckpointBytes - 64;
    size_t samples = kMaxSamples;
    while (samples > 0 && checkpoint.to_json().size() > kMaxBytes) {
      samples /= 2;
      checkpoint.state = states_to_json(states, samples);
    }
    lacks_samples_ = samples == 0;
    return checkpoint;
  }

  void forget(const std::string& topic) override { checkpoints_.forget(topic); }

  // A topic that was deleted gets a feed too, which says so.
  std::unique_ptr<Target> open(const model::PipelineTable& table) override {
    if (!checkpoints_.states().contains(table.source) || !inputs_.filter.selects(table.source))
      return nullptr;
    return std::make_unique<Feed>(context_, table.source);
  }

  void complete(model::PipelineReport& report) override {
    report.warnings = warnings_of(report.tables.size());
    if (auto keyless = keyless_warning(checkpoints_.states(), inputs_.filter))
      report.warnings.push_back(*std::move(keyless));
    if (lacks_samples_ && !worker_.pipeline().from.empty()) {
      report.warnings.push_back(
          {"checkpoint_full",
           "the checkpoint has no room for samples of records, so a restart may overlook a recreated topic",
           "Split --topics among several pipelines.", true});
    }
  }

  const Inputs& inputs_;
  Checkpoints checkpoints_;
  FeedContext context_;
  bool lacks_samples_ = false;
};

}  // namespace

Task<Result<model::IngestJobResult>> check_topics(Worker& worker) {
  BlockingCalls calls(worker);
  const Inputs inputs = STROM_CO_TRY(Inputs::open(worker, calls));
  const MapperOptions mapping = mapping_of(worker.pipeline());
  const std::vector<std::string> topics = STROM_CO_TRY(co_await inputs.topics());
  TopicStates states = STROM_CO_TRY(parse_states(worker.checkpoint().state));
  STROM_CO_TRY(name_tables(topics, states));
  model::IngestJobResult result;
  for (const std::string& topic : topics) {
    result.tables.push_back({topic, states.at(topic).table});
    const auto table = STROM_CO_TRY(co_await find_target(worker, states.at(topic).table));
    if (table) STROM_CO_TRY(check_target(*table, mapping.mode));
  }
  result.warnings = warnings_of(topics.size());
  if (!uses_registry(mapping)) co_return result;
  // A registry may refuse this one schema and still serve those of the topics.
  if (const auto probe = co_await calls.run([&] { return inputs.schemas->find(1); }); !probe.ok())
    result.warnings.push_back(
        {"registry", probe.error().message, "Check --registry or strom.registry.url, and the credentials."});
  co_return result;
}

Task<Status> run_topics(Worker& worker, std::unique_ptr<TopicSource> source) {
  BlockingCalls calls(worker);
  const Inputs inputs = STROM_CO_TRY(Inputs::open(worker, calls, std::move(source)));
  TopicStates states = STROM_CO_TRY(parse_states(worker.checkpoint().state));
  TypedTopics topics(worker, calls, inputs, std::move(states));
  co_return co_await topics.run();
}

}  // namespace strom::ingest::topic

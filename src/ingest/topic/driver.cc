#include "ingest/topic/driver.h"

#include "ingest/secrets.h"
#include "ingest/target.h"
#include "ingest/topic/feed.h"
#include "model/pipeline_registry.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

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

  static Result<Inputs> open(Worker& worker, BlockingCalls& calls) {
    Inputs inputs;
    inputs.filter = STROM_TRY(TopicFilter::make(worker.pipeline()));
    const bool own = worker.pipeline().source() == model::PipelineSource::kOwnTopics;
    inputs.source = STROM_TRY(own ? open_own_topics(worker) : open_kafka_topics(worker, calls));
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

// Starts a feed for each topic, and reports for all of them.
class TopicDriver {
 public:
  TopicDriver(FeedContext context, const Inputs& inputs)
      : context_(std::move(context)), worker_(context_.worker), inputs_(inputs), scope_(worker_.loop()) {}

  Task<Status> run() {
    const Status status = co_await supervise();
    context_.stopping = true;
    co_await scope_.stop();
    const Status stored = co_await context_.checkpoints.store();
    co_return status.ok() ? stored : status;
  }

 private:
  Task<Status> supervise() {
    const async::Duration interval =
        std::min<async::Duration>(kRefreshInterval, worker_.options().get(option::kIngestCheckpointInterval));
    async::Instant next_round{};
    bool syncing = false;
    while (!worker_.stopping()) {
      const std::optional<int64_t> sync = syncing ? std::nullopt : worker_.pending_sync();
      if (sync || worker_.loop().now() >= next_round) {
        STROM_CO_TRY(co_await discover());
        next_round = worker_.loop().now() + interval;
        context_.sync = sync.value_or(context_.sync);
        syncing = syncing || sync;
      }
      if (report() && syncing) {
        STROM_CO_TRY(co_await context_.checkpoints.store());
        worker_.reach_sync(context_.sync);
        syncing = false;
      }
      co_await worker_.pause(kPollWait / 2);
    }
    co_return Status();
  }

  // This also stores a checkpoint. A topic that was deleted gets a feed too, which says so.
  Task<Status> discover() {
    std::vector<std::string> topics = STROM_CO_TRY(co_await inputs_.topics());
    refused_ = STROM_CO_TRY(co_await context_.checkpoints.claim(std::move(topics)));
    for (const auto& [topic, state] : context_.checkpoints.states()) {
      if (!feeds_.contains(topic) && inputs_.filter.selects(topic))
        scope_.spawn(feeds_.try_emplace(topic, context_, topic).first->second.run());
    }
    worker_.recovered();
    co_return Status();
  }

  // Returns whether every table that is not stopped has reached the last sync.
  bool report() {
    model::PipelineReport& report = worker_.report();
    report.tables = refused_;
    report.lag_records = 0;
    report.error.clear();
    int64_t arrived_ms = worker_.wall_ms();
    bool synced = true;
    for (const auto& [topic, feed] : feeds_) {
      const FeedProgress& progress = feed.progress();
      report.tables.push_back(progress.report);
      if (progress.report.state == model::IngestTableState::kStopped) continue;
      if (!progress.retrying.empty()) report.error = fmt::format("topic {}: {}", topic, progress.retrying);
      *report.lag_records += progress.lag_records;
      arrived_ms = std::min(arrived_ms, progress.arrived_ms);
      synced = synced && progress.synced >= context_.sync;
    }
    report.warnings = warnings_of(report.tables.size());
    if (auto keyless = keyless_warning(context_.checkpoints.states(), inputs_.filter))
      report.warnings.push_back(*std::move(keyless));
    if (context_.checkpoints.lacks_samples() && !worker_.pipeline().from.empty()) {
      report.warnings.push_back(
          {"checkpoint_full",
           "the checkpoint has no room for samples of records, so a restart may overlook a recreated topic",
           "Split --topics among several pipelines.", true});
    }
    worker_.arrived_up_to(arrived_ms);
    return synced;
  }

  FeedContext context_;
  Worker& worker_;
  const Inputs& inputs_;
  std::map<std::string, Feed> feeds_;
  std::vector<model::IngestTableReport> refused_;
  async::TaskScope scope_;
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

Task<Status> run_topics(Worker& worker) {
  BlockingCalls calls(worker);
  const Inputs inputs = STROM_CO_TRY(Inputs::open(worker, calls));
  TopicStates states = STROM_CO_TRY(parse_states(worker.checkpoint().state));
  Checkpoints checkpoints(worker, inputs.filter, std::move(states));
  const MapperOptions mapping = mapping_of(worker.pipeline());
  const std::string on_bad_record = worker.pipeline().setting(model::pipeline_setting::kOnBadRecord);
  const bool keeps_dead_letters =
      on_bad_record.empty() ? mapping.mode == Mode::kAppend : on_bad_record == "dead-letter";
  TopicDriver driver(
      {worker, calls, *inputs.source, *inputs.schemas, checkpoints, mapping, keeps_dead_letters}, inputs);
  co_return co_await driver.run();
}

}  // namespace strom::ingest::topic

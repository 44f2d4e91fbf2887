#include "ingest/topic_mirror/schema_link.h"

#include "base/display_text.h"
#include "client/call.h"
#include "ingest/secrets.h"
#include "model/pipeline_registry.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr size_t kSchemaEntriesPerRequest = 200;
constexpr size_t kSchemaBytesPerRequest = 2 << 20;
constexpr std::chrono::seconds kSchemaImportTimeout{30};

std::string more_schema_cases(size_t count, std::string_view noun) {
  return count > 1 ? fmt::format(" (and {} more {}{})", count - 1, noun, count > 2 ? "s" : "") : "";
}

}  // namespace

bool mirrors_registry(const model::Pipeline& pipeline) {
  const std::string url = pipeline.setting(model::pipeline_setting::kRegistry);
  return !url.empty() && url != model::kBuiltinRegistry;
}

void SchemaFindings::take(const proto::PbImportEntry& entry, const proto::PbImportResult& result) {
  const registry::VersionKey key{entry.subject(), entry.version().version()};
  for (auto* cases : {&skipped_, &renumbered_, &undecodable_, &local_}) cases->erase(key);
  if (result.outcome() == proto::PbImportResult::REFUSED) {
    skipped_[key] = result.reason();
    return;
  }
  if (result.version() != key.version) renumbered_[key] = std::to_string(result.version());
  if (result.local_subject()) local_[key] = "unless its topic is mirrored";
  if (!entry.schema().problem().empty()) undecodable_[key] = entry.schema().problem();
}

void SchemaFindings::set_settings_problem(const std::string& subject, std::string problem) {
  settings_.erase(subject);
  if (!problem.empty()) settings_[subject] = std::move(problem);
}

void SchemaFindings::keep_only(const registry::Listing& listing) {
  for (auto* cases : {&skipped_, &renumbered_, &undecodable_, &local_})
    std::erase_if(*cases, [&](const auto& entry) { return !listing.contains(entry.first); });
}

std::vector<model::MirrorFinding> SchemaFindings::findings() const {
  std::vector<model::MirrorFinding> found;
  const auto add = [&](const char* code, const auto& cases, std::string_view text, const char* remedy) {
    if (cases.empty()) return;
    const auto& [key, detail] = *cases.begin();
    found.push_back({code, "subject " + excerpt(key.subject),
                     fmt::format("version {} {} {}{}", key.version, text, excerpt(detail, 400),
                                 more_schema_cases(cases.size(), "version")),
                     remedy});
  };
  add("schema_skipped", skipped_,
      "is not imported:", "Consumers of records with such a schema must keep using the source's registry.");
  add("schema_renumbered", renumbered_,
      "keeps its ID, but its number is taken in this cluster, so it is version",
      "Adjust clients that name a version by its number.");
  add("schema_local_subject", local_,
      "meets another history in this cluster, and is imported as soft-deleted",
      "Its ID decodes. If it is soft-deleted, the subject's latest version stays.");
  add("schema_undecodable", undecodable_, "is imported.", "Kafka clients are not affected.");
  if (!settings_.empty()) {
    const auto& [subject, problem] = *settings_.begin();
    found.push_back({"schema_setting",
                     subject.empty() ? "the registry's global settings" : "subject " + excerpt(subject),
                     fmt::format("a setting is not copied: {}{}", problem,
                                 more_schema_cases(settings_.size(), "subject")),
                     "Check the subject's settings after the promotion."});
  }
  return found;
}

Result<std::unique_ptr<SchemaLink>> SchemaLink::open(Worker& worker) {
  namespace setting = model::pipeline_setting;
  const model::Pipeline& pipeline = worker.pipeline();
  STROM_TRY(read_source_password(pipeline, worker.options()));  // This checks all files of the pipeline.
  auto cancelled = std::make_shared<std::atomic<bool>>(false);
  registry::SchemaSourceOptions options{
      pipeline.setting(setting::kRegistry), pipeline.setting(setting::kRegistryCredentialsFile),
      pipeline.setting(setting::kRegistryCaFile), "--registry-credentials-file"};
  registry::RestClient client =
      STROM_TRY(registry::RestClient::open_cancellable(std::move(options), cancelled));
  return std::make_unique<SchemaLink>(worker, std::move(client), std::move(cancelled));
}

SchemaLink::SchemaLink(Worker& worker, registry::RestClient client,
                       std::shared_ptr<std::atomic<bool>> cancelled)
    : worker_(worker),
      url_(client.url()),
      reader_(std::move(client)),
      cancelled_(std::move(cancelled)),
      thread_(worker.connection().runtime().make_writer("ingest-schemas")) {}

void SchemaLink::cancel() {
  *cancelled_ = true;
  stop_.request_stop();
}

async::Task<registry::ImportPlan> SchemaLink::plan(const registry::Listing& listing,
                                                   std::vector<registry::VersionKey> wanted) {
  const auto parse = [&listing, &wanted] { return registry::plan_versions(listing, wanted); };
  co_return co_await async::run_on(*thread_, worker_.loop(), parse);
}

async::Task<Result<proto::ImportSchemasResponse>> SchemaLink::send(
    std::span<const proto::PbImportEntry> entries, bool dry_run) {
  proto::ImportSchemasRequest request;
  request.set_pipeline_id(worker_.pipeline().id);
  request.set_dry_run(dry_run);
  size_t bytes = 0;
  for (const proto::PbImportEntry& entry :
       entries.first(std::min(entries.size(), kSchemaEntriesPerRequest))) {
    *request.add_entries() = entry;
    bytes += entry.ByteSizeLong();
    if (bytes >= kSchemaBytesPerRequest) break;
  }
  const int sent = request.entries_size();
  auto response = co_await client::ask_coordinator<rpc::ApiKey::kImportSchemas>(
      worker_.connection(), std::move(request), client::Repeat::kAlways,
      async::Deadline::after(worker_.loop(), kSchemaImportTimeout, &stop_));
  if (!response.ok())
    co_return make_error(ErrorCode::kNetwork, "failed to import schemas: {}",
                         model::registry_failure(response.error()).message);
  if (response->results().empty() || response->results_size() > sent)
    co_return make_error(ErrorCode::kNetwork, "the coordinator returned {} results for {} schemas",
                         response->results_size(), sent);
  co_return response;
}

}  // namespace strom::ingest::topic_mirror

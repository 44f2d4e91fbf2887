#include "server/schemas/apis.h"

#include <set>

#include "auth/access_control.h"
#include "auth/kafka_permissions.h"
#include "base/display_text.h"
#include "coordinator/ingest/pipelines.h"
#include "model/features.h"
#include "model/mirror.h"
#include "model/mirror_report.h"
#include "model/pipeline_registry.h"
#include "model/schema_registry.h"
#include "model/topic.h"
#include "rpc/typed.h"
#include "server/schemas/store.h"

namespace strom::server::schemas {

using async::Task;
using auth::Resource;
using auth::Session;
using model::registry_error;
using model::RegistryCode;

namespace {

constexpr async::Duration kRemoteCopyTimeout = std::chrono::seconds(10);
constexpr async::Duration kCopyRetryInterval = std::chrono::seconds(1);
constexpr int kMaxReadIds = 2'000;
constexpr size_t kMaxReadBytes = 16 << 20;
constexpr size_t kMaxAlterBytes = 2 << 20;
constexpr size_t kMaxImportBytes = 4 << 20;
constexpr int kMaxImportEntries = 200;

std::string describe_change(const proto::AlterRegistryRequest& request) {
  if (request.has_remove()) return request.remove().permanent() ? "permanent delete" : "soft delete";
  if (request.has_add() || request.has_add_annotated()) return "register";
  if (request.has_config()) return "config";
  return request.has_mode() ? "mode" : "compatibility";
}

// A pipeline also reports the topics that it has refused, which may be this cluster's own.
bool is_mirrored(const coordinator::State& state, const model::Pipeline& pipeline,
                 const model::IngestTableReport& target) {
  const auto* table = state.find_table(pipeline.target_path(target.table));
  if (table == nullptr) return target.state != model::IngestTableState::kStopped;
  const auto mark = model::mirror_of(table->registration.properties);
  return mark && mark->id == pipeline.id;
}

Mirrors mirrors_of(const coordinator::State& state, const std::vector<model::PipelineStatus>& statuses) {
  Mirrors mirrors;
  for (const model::PipelineStatus& status : statuses) {
    const model::Pipeline& pipeline = status.pipeline;
    const std::string url = pipeline.setting(model::pipeline_setting::kRegistry);
    if (!pipeline.mirrors() || url.empty() || url == model::kBuiltinRegistry) continue;
    mirrors.pipelines[pipeline.id] = pipeline.name;
    for (const model::IngestTableReport& target : status.report.tables) {
      if (target.mirror->promotion) {
        mirrors.promoted.insert(target.source);
      } else if (is_mirrored(state, pipeline, target)) {
        mirrors.mirrored[target.source] = pipeline.id;
      }
    }
  }
  // A promoted topic may have been deleted, and mirrored again by another pipeline.
  for (const auto& [topic, pipeline_id] : mirrors.mirrored) mirrors.promoted.erase(topic);
  return mirrors;
}

}  // namespace

// Lives on: the home shard.
class Registry {
 public:
  Registry(Home& home, const ServerFacts& facts, std::string database)
      : home_(home), facts_(facts), database_(std::move(database)), store_(home.metastore, home.loop) {}

  Task<Result<proto::ReadRegistryResponse>> read(proto::ReadRegistryRequest request, Session session) {
    STROM_CO_TRY(validate_subject_name(request.subject()));
    if (!request.subject().empty()) STROM_CO_TRY(require_describe(session, request.subject()));
    if (request.ids_size() > kMaxReadIds)
      co_return registry_error(RegistryCode::kBadRequest, "the request has {} IDs, the limit is {}",
                               request.ids_size(), kMaxReadIds);
    // An ID keeps its meaning, so consumers can go on while the metadata store is unreachable.
    const bool cached = !request.has_subject() && !request.has_filter() &&
                        std::ranges::all_of(request.ids(), [this](int32_t id) {
                          return store_.catalog().schemas.contains(id);
                        });
    if (!cached || home_.metastore.connected()) STROM_CO_TRY(co_await store_.refresh());
    proto::ReadRegistryResponse response;
    if (request.has_subject()) {
      add_subject(request.subject(), response);
      STROM_CO_TRY(co_await store_.require_copy(response.subject(), copies()));
    }
    if (request.has_filter()) {
      for (Subject& subject : store_.catalog().matches(request.filter())) {
        if (may_describe(session, subject)) *response.add_matches() = std::move(subject);
      }
    }
    const std::set<int32_t> ids(request.ids().begin(), request.ids().end());
    STROM_CO_TRY(co_await add_schemas(ids, response));
    STROM_CO_TRY(authorize_schemas(session, ids, response));
    co_return response;
  }

  Task<Result<proto::AlterRegistryResponse>> alter(proto::AlterRegistryRequest request, Session session,
                                                   model::Timestamp now) {
    STROM_CO_TRY(validate_subject_name(request.subject()));
    if (request.ByteSizeLong() > kMaxAlterBytes ||
        addition_of(request).schema().references_size() > model::kMaxSchemaReferences) {
      co_return registry_error(RegistryCode::kSchemaTooLarge, "the request exceeds {} bytes or {} references",
                               kMaxAlterBytes, model::kMaxSchemaReferences);
    }
    STROM_CO_TRY(authorize_change(session, request));
    const auto active = home_.coordinator;
    if (active == nullptr) co_return no_coordinator();
    auth::AuditFields fields{{"request", std::string(rpc::api_name(rpc::ApiKey::kAlterRegistry))},
                             {"subject", request.subject()},
                             {"change", describe_change(request)}};
    Mirrors mirrors = STROM_CO_TRY(co_await read_mirrors(*active));
    auto response = co_await store_.alter(std::move(request), *active, copies(), now, std::move(mirrors));
    fields.emplace_back("result", response.ok() ? "OK" : error_name(response.code()));
    facts_.access->audit("admin request", session, std::move(fields));
    co_return response;
  }

  Task<Result<proto::ImportSchemasResponse>> import_entries(proto::ImportSchemasRequest request,
                                                            model::Timestamp now) {
    if (request.ByteSizeLong() > kMaxImportBytes || request.entries_size() > kMaxImportEntries) {
      co_return registry_error(RegistryCode::kSchemaTooLarge, "the request exceeds {} bytes or {} entries",
                               kMaxImportBytes, kMaxImportEntries);
    }
    const auto active = home_.coordinator;
    if (active == nullptr) co_return no_coordinator();
    Mirrors mirrors = STROM_CO_TRY(co_await read_mirrors(*active));
    if (!request.dry_run() && !mirrors.pipelines.contains(request.pipeline_id())) {
      co_return registry_error(RegistryCode::kNotPermitted, "no pipeline with the ID '{}' mirrors a registry",
                               excerpt(request.pipeline_id()));
    }
    co_return co_await store_.import_entries(std::move(request), *active, copies(), now, std::move(mirrors));
  }

  // Each term starts with an attempt, because the last coordinator may have failed before its copy.
  Task<void> keep_copies(async::TaskScope& scope) {
    std::optional<model::CoordinatorEpoch> checked;
    while (co_await async::sleep_for(home_.loop, kCopyRetryInterval, &scope.stop_source()) ==
           async::WaitResult::kTimeout) {
      if (home_.coordinator == nullptr || !home_.coordinator->leads() || !home_.metastore.connected())
        continue;
      const model::CoordinatorEpoch epoch = home_.coordinator->state().epoch;
      if (std::exchange(checked, epoch) == epoch && copy_status().ok()) continue;
      co_await store_.retry_copies({*facts_.remote, home_.loop, scope.deadline_after(kRemoteCopyTimeout)});
    }
  }

  const Status& copy_status() const { return store_.copy_status(); }

 private:
  Task<Result<Mirrors>> read_mirrors(const coordinator::Coordinator& active) const {
    const auto pipelines = home_.pipelines;
    const auto feature = STROM_CO_TRY(
        co_await home_.metastore.get(fmt::format("{}/{}", model::kFeaturesNode, model::feature::kMirrors)));
    if (!feature) co_return Mirrors();
    if (pipelines == nullptr) co_return no_coordinator();
    STROM_CO_TRY(co_await pipelines->until_loaded());
    co_return mirrors_of(active.state(), STROM_CO_TRY(pipelines->list(std::nullopt)));
  }

  RemoteCopies copies() const {
    return {*facts_.remote, home_.loop, async::Deadline::after(home_.loop, kRemoteCopyTimeout)};
  }

  // The topic is what precedes "-key", "-value" or "-RECORD_NAME", and a record's name has no hyphen.
  Resource resource_of(std::string_view subject) const {
    if (subject.empty()) return Resource::cluster();
    const std::string_view topic = subject.substr(0, subject.rfind('-'));
    if (!model::validate_topic_name(topic).ok()) return Resource::database(database_);
    return Resource::table({database_, model::topic_table_name(topic)});
  }

  bool may_describe(const Session& session, const Subject& subject) const {
    return facts_.access->allows(session, auth::Operation::kDescribe, resource_of(subject.name())) ||
           auth::topic_rule_covers_subject(*facts_.access, session, auth::Operation::kDescribe,
                                           subject.name());
  }

  // The empty subject stands for the whole registry.
  Status require(const Session& session, auth::Operation operation, std::string_view subject,
                 rpc::ApiKey api) const {
    if (auth::topic_rule_covers_subject(*facts_.access, session, operation, subject)) return {};
    return facts_.access->authorize(session, operation, resource_of(subject), rpc::api_name(api));
  }

  Status require_describe(const Session& session, std::string_view subject) const {
    return require(session, auth::Operation::kDescribe, subject, rpc::ApiKey::kReadRegistry);
  }

  // An import can use up IDs, which all subjects share.
  Status authorize_change(const Session& session, const proto::AlterRegistryRequest& request) const {
    using enum auth::Operation;
    const bool imports = request.mode() == "IMPORT" || addition_of(request).schema().id() != kUnclaimedId;
    const bool alters = imports || request.has_mode() || request.has_compatibility() || request.has_config();
    const auth::Operation operation = alters ? kAlter : request.has_remove() ? kDrop : kWrite;
    STROM_TRY(require(session, operation, imports ? "" : request.subject(), rpc::ApiKey::kAlterRegistry));
    for (const proto::PbSchemaReference& reference : addition_of(request).schema().references())
      STROM_TRY(require_describe(session, reference.subject()));
    return {};
  }

  // One subject of a schema must be visible. Its references count as a part of it.
  Status authorize_schemas(const Session& session, const std::set<int32_t>& asked,
                           const proto::ReadRegistryResponse& response) const {
    if (asked.empty() ||
        facts_.access->allows(session, auth::Operation::kDescribe, Resource::database(database_)))
      return {};
    std::set<int32_t> hidden;
    for (const Schema& schema : response.schemas()) {
      if (asked.contains(schema.id())) hidden.insert(schema.id());
    }
    for (const auto& [key, subject] : store_.catalog().subjects) {
      for (const Version& version : subject.versions()) {
        if (hidden.contains(version.id()) && may_describe(session, subject)) hidden.erase(version.id());
      }
    }
    if (hidden.empty()) return {};
    return facts_.access->deny(
        session, rpc::api_name(rpc::ApiKey::kReadRegistry),
        fmt::format("{} is not authorized to DESCRIBE any subject of schema {}; grant it with `strom acl "
                    "grant` on the topic, or on the database if the schema has lost its subject",
                    session.principal(), *hidden.begin()));
  }

  void add_subject(const std::string& name, proto::ReadRegistryResponse& response) const {
    const Catalog& catalog = store_.catalog();
    Subject& subject = *response.mutable_subject() = catalog.subject(name);
    response.set_compatibility(catalog.compatibility(subject));
    response.set_mode(catalog.mode(subject));
    response.set_global_config(catalog.subject("").config());
    response.set_revision(catalog.revision(subject));
    for (Version& version : *subject.mutable_versions()) {
      const auto entry = catalog.schemas.find(version.id());
      if (entry != catalog.schemas.end()) version.set_fingerprint(entry->second.schema.fingerprint());
    }
  }

  // After a rollback of the metadata store, records still have IDs that only remote storage knows.
  Task<Status> add_schemas(std::set<int32_t> seen, proto::ReadRegistryResponse& response) const {
    const RemoteCopies remote = copies();
    size_t bytes = 0;
    for (std::vector<int32_t> pending(seen.begin(), seen.end()); !pending.empty();) {
      const int32_t id = pending.back();
      pending.pop_back();
      std::optional<Schema> schema;
      if (store_.catalog().schemas.contains(id)) schema = store_.catalog().schemas.at(id).schema;
      if (!schema && id > 0) schema = STROM_CO_TRY(co_await remote.read_schema(id));
      if (!schema) continue;
      bytes += schema->ByteSizeLong();
      if (bytes > kMaxReadBytes) {
        co_return registry_error(
            RegistryCode::kSchemaTooLarge,
            "the request needs more than {} bytes of schemas; ask for fewer, or delete old versions",
            kMaxReadBytes);
      }
      for (const proto::PbSchemaReference& reference : schema->references()) {
        if (seen.insert(reference.id()).second) pending.push_back(reference.id());
      }
      *response.add_schemas() = *std::move(schema);
    }
    co_return Status();
  }

  Home& home_;
  const ServerFacts& facts_;
  const std::string database_;
  Store store_;
};

std::shared_ptr<Registry> make_registry(Home& home, const ServerFacts& facts, const Options& options) {
  return std::make_shared<Registry>(home, facts, options.get(option::kKafkaDatabase));
}

Task<void> keep_copies(Registry& registry, async::TaskScope& scope) { return registry.keep_copies(scope); }

Status copy_status(const Registry& registry) { return registry.copy_status(); }

void serve_registry(rpc::Dispatcher& dispatcher, Services& services,
                    const std::shared_ptr<Registry>& registry, bool coordinator) {
  rpc::serve<rpc::ApiKey::kReadRegistry>(
      dispatcher,
      [&services, registry](const rpc::RequestContext& context, proto::ReadRegistryRequest request) {
        return services.home([registry, request = std::move(request), connection = context.connection](
                                 Home&) { return registry->read(request, connection->session); });
      });
  if (!coordinator) return;
  rpc::serve<rpc::ApiKey::kAlterRegistry>(
      dispatcher,
      [&services, registry](const rpc::RequestContext& context, proto::AlterRegistryRequest request) {
        return services.home(
            [registry, request = std::move(request), connection = context.connection,
             now = services.now()](Home&) { return registry->alter(request, connection->session, now); });
      });
  rpc::serve<rpc::ApiKey::kImportSchemas>(
      dispatcher, [&services, registry](const rpc::RequestContext&, proto::ImportSchemasRequest request) {
        return services.home([registry, request = std::move(request), now = services.now()](Home&) {
          return registry->import_entries(request, now);
        });
      });
}

}  // namespace strom::server::schemas

#include "server/coordinator/attach_table.h"

#include "base/options_dynamic.h"
#include "coordinator/admission.h"
#include "coordinator/assignment.h"
#include "coordinator/feature_gate.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/leader_rack.h"
#include "coordinator/reservations.h"
#include "coordinator/views.h"
#include "model/lake_path.h"
#include "model/node_paths.h"
#include "model/option_traits.h"
#include "model/topic.h"
#include "rpc/proto/attach_table.pb.h"
#include "server/backup/attached_table.h"
#include "server/backup/restore_files.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/wal/keeper.h"

namespace strom::server {

using async::Task;

namespace {

enum class AttachAction : int32_t { kCheck = 0, kReserve = 1, kAttach = 2 };  // as on the wire

constexpr size_t kMaxAttemptBytes = 200;
constexpr Millis kReservationTime = std::chrono::hours(24);

void write_reservation(const model::TableGarbage& from, proto::PbTableReservation& to) {
  to.set_attempt(from.attempt);
  to.set_table_id(from.table.value);
  to.set_first_partition_id(from.first_partition.value);
}

class Attachment {
 public:
  Attachment(Home& home, std::string client, model::Timestamp now)
      : home_(home), active_(home.coordinator), client_(std::move(client)), now_(now) {}

  Task<Result<proto::AttachTableResponse>> run(const proto::AttachTableRequest& request);

 private:
  Status read(const proto::AttachTableRequest& request);
  Status check() const;
  int32_t replication_factor() const;
  coordinator::Reservations reservations() const {
    return coordinator::reservations_of(active_->state(), active_->settings(), reservation_, now_);
  }
  Task<Status> prepare_cluster();
  Task<Status> vacate_lake(bool dry_run);
  Task<Status> attach();
  Task<Result<proto::AttachTableResponse>> respond();

  Home& home_;
  const std::shared_ptr<coordinator::Coordinator> active_;
  const std::string client_;
  const model::Timestamp now_;
  backup::Nodes nodes_;
  std::optional<model::TableInfo> table_;
  coordinator::ReserveTable reservation_;
  std::optional<std::string> lake_location_;
};

Status Attachment::read(const proto::AttachTableRequest& request) {
  const model::TablePath path = table_path(request.table_path());
  STROM_TRY(path.validate());
  if (path.database == model::kSystemDatabase)
    return make_error(ErrorCode::kInvalidTable, "the tables of {} are internal", path.database);
  const std::string& attempt = request.attempt();
  if (attempt.empty() || attempt.size() > kMaxAttemptBytes ||
      !std::ranges::all_of(attempt, [](char c) { return c > ' ' && c <= '~'; })) {
    return make_error(ErrorCode::kInvalidConfig, "invalid attempt; expected 1 to {} visible ASCII characters",
                      kMaxAttemptBytes);
  }
  nodes_ = STROM_TRY(backup::parse_archive(as_bytes(request.nodes())));
  table_ = STROM_TRY(backup::table_info_in(nodes_, path));
  const size_t partitions = STROM_TRY(backup::partitions_in(nodes_, path)).size();
  reservation_ = {path, attempt, static_cast<int32_t>(partitions),
                  model::Timestamp(now_.value + kReservationTime.count())};
  return {};
}

Status Attachment::check() const {
  const coordinator::State& state = active_->state();
  const coordinator::Settings& settings = active_->settings();
  const model::TablePath& path = table_->path;
  if (state.find_table(path) != nullptr) {
    return make_error(ErrorCode::kTableAlreadyExist,
                      "table {} already exists; drop it, or restore under another name with --as", path);
  }
  STROM_TRY(coordinator::check_no_view(state, path));
  if (!settings.options.is_set(option::kRemoteDataDir) ||
      settings.options.get(option::kRemoteLogTaskInterval).count() == 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a restored table needs the remote log; set remote.data.dir on all servers, and keep "
                      "remote.log.task-interval-duration above 0");
  }
  const model::TableDescriptor descriptor = table_->descriptor();
  STROM_TRY(coordinator::check_database_directory(path.database));
  STROM_TRY(model::validate_topic_table(path.table, descriptor));
  STROM_TRY(coordinator::check_document_size(ErrorCode::kInvalidTable, "the table's registration",
                                             backup::data_of(nodes_, model::node_paths::table(path)).size()));
  if (!table_->options.lake_enabled) return {};
  if (const std::string reason = coordinator::lake_config(state, settings).unavailable(); !reason.empty())
    return make_error(ErrorCode::kInvalidConfig, "table {} has a lake table, but {}", path, reason);
  return coordinator::check_lake_path_is_free(state, {path, descriptor, std::nullopt});
}

// A smaller cluster gives the table as many replicas as it can.
int32_t Attachment::replication_factor() const {
  const int32_t wanted = table_->options.replication_factor.value_or(1);
  const size_t in_sync = coordinator::min_in_sync(active_->state(), active_->settings());
  const size_t servers = coordinator::servers_for_replicas(active_->state(), wanted, in_sync).size();
  return servers == 0 ? wanted : std::min(wanted, static_cast<int32_t>(servers));
}

// This runs before the files are copied, so that a cluster which cannot hold the table fails early.
Task<Status> Attachment::prepare_cluster() {
  const model::TablePath& path = table_->path;
  coordinator::CreateDatabase database{.name = path.database, .descriptor = {}, .ignore_if_exists = true};
  const auto stored = model::DatabaseRegistration::parse_json(
      backup::data_of(nodes_, model::node_paths::database(path.database)));
  if (stored.ok()) database.descriptor = stored->descriptor;
  STROM_CO_TRY(co_await active_->submit(std::move(database), client_));
  const auto keeper = home_.wal;
  const auto pipelines = home_.pipelines;
  if (home_.coordinator != active_) co_return no_coordinator();
  if (table_->is_diskless()) {
    // The table's own descriptor may have options that only the server sets.
    coordinator::CreateTable probe{.path = path, .descriptor = {.schema = model::topic_schema()}};
    probe.descriptor.properties.set(model::kStorageKey, *table_->properties.find(model::kStorageKey));
    STROM_CO_TRY(co_await keeper->admit(std::move(probe)));
  }
  STROM_CO_TRY(backup::restore_features(nodes_, ""));
  for (const std::string& feature : model::supported_features()) {
    if (nodes_.contains(fmt::format("{}/{}", model::kFeaturesNode, feature)))
      STROM_CO_TRY(co_await coordinator::require_feature(*active_, feature));
  }
  const int64_t sources = STROM_CO_TRY(backup::counter_of(nodes_, model::node_paths::kPipelineCounter));
  if (sources == 0 || pipelines == nullptr) co_return Status();
  STROM_CO_TRY(co_await pipelines->until_loaded());
  co_return co_await pipelines->skip_source_ids(sources);
}

Task<Status> Attachment::vacate_lake(bool dry_run) {
  const auto format = table_->options.lake_format;
  const bool has_lake =
      table_->options.lake_enabled || nodes_.contains(model::node_paths::lake_table(table_->table_id));
  if (!has_lake || !format || format == model::LakeFormat::kLance) co_return Status();
  const auto lake = home_.lake;
  if (lake == nullptr || home_.coordinator != active_) co_return no_coordinator();
  lake_location_ = STROM_CO_TRY(
      co_await lake->catalog().vacate(model::lake_path(table_->path, table_->properties), *format, dry_run));
  co_return Status();
}

Task<Status> Attachment::attach() {
  const std::optional<model::TableGarbage> reserved = reservations().own;
  if (!reserved) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the restore of table {} has expired, or another has replaced it; repeat it",
                         table_->path);
  }
  coordinator::AttachTable event = STROM_CO_TRY(backup::attach_event(nodes_, table_->path, *reserved));
  model::Properties& properties = event.table.registration.properties;
  properties.set(model::kReplicationFactorKey, fmt::to_string(replication_factor()));
  model::erase_options(properties, model::Restored::kWithCluster);
  if (!coordinator::check_leader_rack(active_->state(), properties).ok())
    properties.erase(model::kLeaderRackKey);
  STROM_CO_TRY(co_await active_->submit(std::move(event), client_));
  if (home_.salvage != nullptr)
    home_.salvage->note_origin(reserved->table, coordinator::Salvage::Origin::kCopy);
  co_return Status();
}

Task<Result<proto::AttachTableResponse>> Attachment::respond() {
  proto::AttachTableResponse response;
  response.set_cluster_id(STROM_CO_TRY(co_await coordinator::read_cluster_id(active_->store())));
  for (const auto& [key, value] :
       coordinator::lake_config(active_->state(), active_->settings()).child_options()) {
    if ((!key.starts_with("datalake.") && key != "remote.data.dir") || is_secret_setting(key, value))
      continue;
    proto::PbKeyValue& option = *response.add_options();
    option.set_key(key);
    option.set_value(value);
  }
  const coordinator::Reservations found = reservations();
  if (found.own) write_reservation(*found.own, *response.mutable_reservation());
  for (const model::TableGarbage& other : found.others) write_reservation(other, *response.add_abandoned());
  response.set_replication_factor(replication_factor());
  if (lake_location_) response.set_lake_location(*lake_location_);
  co_return response;
}

Task<Result<proto::AttachTableResponse>> Attachment::run(const proto::AttachTableRequest& request) {
  if (active_ == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active_->until_leads());
  const auto action = static_cast<AttachAction>(request.action());
  if (action < AttachAction::kCheck || action > AttachAction::kAttach)
    co_return make_error(ErrorCode::kInvalidConfig, "invalid action {}; valid values: 0, 1, 2",
                         request.action());
  STROM_CO_TRY(read(request));
  // IDs are never issued again, so the response to an earlier request was lost.
  const coordinator::TableState* existing = active_->state().find_table(table_->path);
  if (action == AttachAction::kAttach && existing != nullptr && existing->id() == table_->table_id)
    co_return co_await respond();
  STROM_CO_TRY(check());
  if (action != AttachAction::kCheck) STROM_CO_TRY(co_await prepare_cluster());
  if (action == AttachAction::kReserve) STROM_CO_TRY(co_await active_->submit(reservation_, client_));
  if (action == AttachAction::kAttach) {
    STROM_CO_TRY(co_await attach());
  } else {
    STROM_CO_TRY(co_await vacate_lake(action == AttachAction::kCheck));
  }
  co_return co_await respond();
}

Task<Result<proto::AttachTableResponse>> attach_at_home(Home& home, std::string client, model::Timestamp now,
                                                        proto::AttachTableRequest request) {
  Attachment attachment(home, std::move(client), now);
  co_return co_await attachment.run(request);
}

Task<Result<proto::AttachTableResponse>> attach_table(Services& services, std::string client,
                                                      proto::AttachTableRequest request) {
  co_return co_await services.home(
      [client = std::move(client), now = services.now(), request = std::move(request)](Home& home) {
        return attach_at_home(home, client, now, request);
      });
}

}  // namespace

void serve_attach_table(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kAttachTable>(dispatcher, services, attach_table);
}

}  // namespace strom::server

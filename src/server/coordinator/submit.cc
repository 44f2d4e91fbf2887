#include "server/coordinator/submit.h"

#include "coordinator/feature_gate.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/lake/historical.h"
#include "coordinator/lake/lake.h"
#include "coordinator/rescale.h"
#include "coordinator/wal/rules.h"
#include "model/mirror.h"
#include "model/topic.h"
#include "server/coordinator/mirrored_partitions.h"
#include "server/coordinator/system_database.h"
#include "server/coordinator/table_properties.h"
#include "server/wal/keeper.h"

namespace strom::server {

namespace {

// The numbers of the wire.
enum class OptionChange : int32_t { kSet = 0, kDelete = 1 };

// Writers fail if it is missing, so a DDL returns only when it exists. Auto-partitioning retries after a
// failure.
async::Task<void> await_historical_partition(coordinator::Coordinator& active, model::TablePath path) {
  const coordinator::TableState* table = active.state().find_table(path);
  auto event = table != nullptr ? coordinator::historical_partition_event(*table) : std::nullopt;
  if (event && std::holds_alternative<coordinator::CreatePartition>(*event))
    (void)co_await active.submit(*std::move(event));
}

// A table that is not a valid topic must not close the cluster to older releases.
async::Task<Status> enable_topics(coordinator::Coordinator& active, coordinator::CreateTable event) {
  STROM_CO_TRY(model::validate_topic_table(event.path.table, event.descriptor));
  co_return co_await coordinator::require_feature(active, model::feature::kKafkaTopics);
}

async::Task<Status> admit_mirror_mark(Home& home, coordinator::CreateTable& event) {
  if (!event.descriptor.properties.contains(model::kMirrorKey)) co_return Status();
  const auto pipelines = home.pipelines;
  if (pipelines == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await pipelines->until_loaded());
  co_return pipelines->admit_mark(event);
}

}  // namespace

async::Task<Status> submit_at_home(Home& home, coordinator::Event event, std::string client) {
  const auto coordinator = home.coordinator;
  if (coordinator == nullptr) co_return why_no_coordinator(home.metastore);
  event = STROM_CO_TRY(co_await admit_partition_change(home, std::move(event)));
  if (creates_idempotency_table(event)) {
    coordinator::CreateDatabase database{std::string(model::kSystemDatabase), {}, true};
    STROM_CO_TRY(co_await coordinator->submit(std::move(database)));
    co_return co_await coordinator->submit(std::move(event));
  }
  if (auto* create = std::get_if<coordinator::CreateTable>(&event))
    STROM_CO_TRY(co_await admit_mirror_mark(home, *create));
  if (const auto* create = std::get_if<coordinator::CreateTable>(&event);
      create != nullptr && create->successor_of)
    STROM_CO_TRY(co_await coordinator::require_feature(*coordinator, model::feature::kRefills));
  if (const auto* create = std::get_if<coordinator::CreateTable>(&event);
      create != nullptr && coordinator::is_diskless(create->descriptor.properties)) {
    const auto keeper = home.wal;
    STROM_CO_TRY(co_await keeper->admit(*create));
  }
  if (const auto* create = std::get_if<coordinator::CreateTable>(&event);
      create != nullptr && create->descriptor.properties.contains(model::kKafkaTopicKey)) {
    STROM_CO_TRY(co_await enable_topics(*coordinator, *create));
  }
  if (const auto* alter = std::get_if<coordinator::AlterTable>(&event);
      alter != nullptr && alter->rescale && home.pipelines != nullptr) {
    const auto pipelines = home.pipelines;
    STROM_CO_TRY(co_await pipelines->until_loaded());
    STROM_CO_TRY(pipelines->check_can_add_partitions(alter->path));
  }
  if (std::holds_alternative<coordinator::CreateTable>(event) ||
      std::holds_alternative<coordinator::AlterTable>(event)) {
    const auto lake = home.lake;
    if (lake == nullptr || home.coordinator != coordinator) co_return no_coordinator();
    if (auto* alter = std::get_if<coordinator::AlterTable>(&event); alter != nullptr && alter->rescale)
      co_return co_await coordinator::submit_rescale(*coordinator, *lake, std::move(*alter),
                                                     std::move(client));
    const model::TablePath path = std::holds_alternative<coordinator::CreateTable>(event)
                                      ? std::get<coordinator::CreateTable>(event).path
                                      : std::get<coordinator::AlterTable>(event).path;
    const model::Properties given = properties_given(event);
    STROM_CO_TRY(co_await enable_sequence_groups(*coordinator, event));
    STROM_CO_TRY(co_await enable_indexes(*coordinator, event));
    STROM_CO_TRY(co_await enable_timestamp_options(*coordinator, event));
    STROM_CO_TRY(co_await enable_switches(*coordinator, event));
    STROM_CO_TRY(co_await lake->submit_ddl(std::move(event), std::move(client)));
    log_idle_properties(*coordinator, path, given);
    co_await await_historical_partition(*coordinator, path);
    co_return Status();
  }
  co_return co_await coordinator->submit(std::move(event), std::move(client));
}

Error why_no_coordinator(const metastore::Metastore& store) {
  const metastore::StoreStatus status = store.status();
  if (store.connected() && status.alarms.empty()) return no_coordinator();
  const bool is_full = std::ranges::count(status.alarms, std::string("NOSPACE")) > 0;
  return make_error(
      ErrorCode::kNotCoordinatorLeader, "this coordinator cannot become active, because {} is {}",
      status.kind == metastore::StoreKind::kEtcd ? "etcd" : "the metadata store",
      is_full ? "full; run `strom metadata compact`" : "unavailable; run `strom cluster health`");
}

async::Task<Status> submit(Services& services, coordinator::Event event, std::string client) {
  STROM_CO_TRY(check_spares_system_database(event));
  co_return co_await services.home([event = std::move(event), client = std::move(client)](Home& home) {
    return submit_at_home(home, event, client);
  });
}

Status check_change_count(int changes) {
  constexpr int kMaxChanges = 5000;
  if (changes <= kMaxChanges) return {};
  return make_error(ErrorCode::kInvalidConfig, "the request has {} changes, the limit is {}; split it",
                    changes, kMaxChanges);
}

Status check_descriptor_bytes(ErrorCode code, size_t bytes) {
  constexpr size_t kMaxBytes = 4 << 20;  // allows for whitespace, which is not stored
  if (bytes <= kMaxBytes) return {};
  return make_error(code, "the descriptor in the request has {} bytes, the limit is {}; make it smaller",
                    bytes, kMaxBytes);
}

Status add_change(const proto::PbAlterConfig& message, OptionChanges& changes) {
  const std::string& key = message.config_key();
  std::erase(changes.reset, key);
  changes.set.erase(key);
  switch (static_cast<OptionChange>(message.op_type())) {
    case OptionChange::kSet:
      if (!message.has_config_value()) {
        return make_error(ErrorCode::kUnknownServerError, "missing value for option '{}'", key);
      }
      changes.set.set(key, message.config_value());
      return {};
    case OptionChange::kDelete:
      changes.reset.push_back(key);
      return {};
  }
  return make_error(ErrorCode::kUnknownServerError,
                    "operation {} on option '{}' is not supported; valid values: 0 (set), 1 (delete)",
                    message.op_type(), key);
}

}  // namespace strom::server

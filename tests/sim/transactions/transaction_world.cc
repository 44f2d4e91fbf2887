#include "tests/sim/transactions/transaction_world.h"

#include "async/sim_disk.h"
#include "model/group_table.h"
#include "model/local_paths.h"
#include "model/transaction_table.h"
#include "rpc/proto/transactions.pb.h"
#include "server/convert/names.h"
#include "server/groups/group_shard.h"
#include "server/transactions/transaction_shard.h"

namespace strom::sim {

using async::Task;
using model::TableBucket;
using model::TransactionMarker;
using namespace std::chrono_literals;

namespace {

constexpr int32_t kInternalBuckets = 2;
constexpr size_t kRecentMarkers = 8;

DisklessSettings transaction_cluster_settings(uint64_t seed, const TransactionSettings& settings) {
  return {.all_may_lose_power = false,
          .server = {.shards = 1 + seed % 2,
                     .segment_bytes = "3kb",
                     .kafka = true,
                     .checks_transaction_numbers = settings.checks_transaction_numbers,
                     .options = {{"strom.group.buckets", fmt::to_string(kInternalBuckets)},
                                 {"strom.transaction.buckets", fmt::to_string(kInternalBuckets)},
                                 {"strom.transaction.hanging-after", settings.hanging_after},
                                 {"strom.wal.flush-interval", "30 ms"},
                                 {"strom.stall.timeout", "60 s"}}}};
}

// Returns the committed markers with a number in the last two segments.
Task<Result<std::vector<TransactionMarker>>> stored_markers(server::TabletShard& shard, TableBucket bucket) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  const auto segments = replica->log().segments();
  std::vector<TransactionMarker> markers;
  model::Offset next = segments[segments.size() - std::min<size_t>(segments.size(), 2)].base_offset;
  for (const model::Offset end = replica->high_watermark(); next < end && !replica->is_closed();) {
    const auto read =
        STROM_CO_TRY(co_await replica->log().read({.from = next, .upper_bound = end, .max_bytes = 1 << 20}));
    if (read.records.empty()) break;
    format::LogBatchIterator batches(read.records.view(), format::PartialTail::kAllowed);
    while (batches.next().value()) {
      const format::LogBatchHeader& header = batches.batch().header();
      if (!header.is_marker() || header.sequence == model::kNoSequence) continue;
      markers.push_back({model::Producer::of(header.writer), model::TransactionNumber(header.sequence.value),
                         header.transaction_role() == format::TransactionRole::kCommit});
    }
    next = read.next_offset;
  }
  co_return markers;
}

Task<void> send_marker(const server::Services* services, model::ServerId server,
                       proto::WriteMarkersRequest request) {
  (void)co_await rpc::call<rpc::ApiKey::kWriteMarkers>(services->tablet().transactions->channel_to(server),
                                                       std::move(request),
                                                       async::Deadline::after(services->loop(), 200ms));
}

}  // namespace

TransactionWorld::TransactionWorld(uint64_t seed, const TransactionSettings& settings)
    : DisklessCluster(seed, transaction_cluster_settings(seed, settings)) {
  create_topic(kJobInputTopic, 2, {});
  create_topic("compacted", 1,
               {{"table.kafka.cleanup.policy", "compact"}, {"table.kafka.max.compaction.lag.ms", "1500"}});
  create_topic("diskless", 1, {{"table.storage", "object"}});
  std::vector<std::string> machines{kafka_consumer_.machine(), fluss_consumer_.machine()};
  // The first two jobs have one instance each, and the others two.
  for (int index = 0; index < kJobs + 2; ++index) {
    const TransactionalProducer::Settings instance{
        .job = index < kJobs ? index : index - 2,
        .protocol = index < 2 ? index + 1 : static_cast<int>(world.random(1, 2)),
        .is_alone = index < 2};
    producers_.push_back(std::make_unique<TransactionalProducer>(site_, index, instance));
    producers_.back()->start();
    machines.push_back(producers_.back()->machine());
  }
  faults.set_clients(std::move(machines));
  start_consumers();
  await_commits();
}

TransactionWorld::~TransactionWorld() {
  faults.finish();
  for (const auto& producer : producers_) producer->stop();
  stop_consumers();
}

void TransactionWorld::create_topic(const std::string& name, int32_t partitions,
                                    const std::map<std::string, std::string>& properties) {
  model::TableDescriptor descriptor = model::topic_descriptor(name);
  descriptor.distribution = model::Distribution{partitions};
  for (const auto& [key, value] : properties) descriptor.properties.set(key, value);
  const model::TablePath path{"kafka", name};
  SimClient& admin = inspector.client();
  model::TableId id;
  wait_for("topic " + name, [&] {
    if (!sim::run(world, admin.loop(), admin.create_database(path.database)).ok()) return false;
    if (!sim::run(world, admin.loop(), admin.create(path, descriptor.to_json())).ok()) return false;
    const auto found = sim::run(world, admin.loop(), admin.table_id(path));
    if (found.ok()) id = *found;
    return found.ok();
  });
  for (int32_t index = 0; index < partitions; ++index) {
    ledger.add_partition({.topic = name,
                          .bucket = {id, std::nullopt, model::BucketId(index)},
                          .is_diskless = properties.contains("table.storage"),
                          .is_compacted = properties.contains("table.kafka.cleanup.policy")});
  }
}

void TransactionWorld::watch_replicas() {
  Buckets buckets;
  for (const TopicPartition& partition : ledger.partitions()) {
    if (!partition.is_diskless) buckets.push_back(partition.bucket);
  }
  SimClient& admin = inspector.client();
  for (const model::TablePath& path : {model::group_table_path(), model::transaction_table_path()}) {
    const auto id = sim::run(world, admin.loop(), admin.table_id(path));
    if (!id.ok()) return history.violated("{}", id.error().message);
    for (int32_t bucket = 0; bucket < kInternalBuckets; ++bucket)
      buckets.push_back({*id, std::nullopt, model::BucketId(bucket)});
  }
  replicas.watch(std::move(buckets));
}

void TransactionWorld::start_consumers() {
  kafka_consumer_.start();
  fluss_consumer_.start();
}

void TransactionWorld::stop_consumers() {
  kafka_consumer_.stop();
  fluss_consumer_.stop();
}

// This is what a deposed coordinator, or a retry that was held up, does. Each committed transaction has
// offsets, so its group is a participant too.
void TransactionWorld::repeat_a_marker() {
  const TableBucket bucket = ledger.partitions()[world.random(0, ledger.partitions().size() - 1)].bucket;
  const auto state = servers.leadership(bucket);
  if (!state || state->leader == model::kNoServer) return;
  SimServer& leader = servers.tablet_server(state->leader.value);
  if (!leader.responds()) return;
  const server::Services& services = leader.server().services();
  const auto markers =
      sim::run(world, services.loop(),
               services.tablet(
                   services.owner(bucket),
                   [bucket](server::TabletShard& shard) { return stored_markers(shard, bucket); },
                   server::Services::stopping));
  if (!markers.ok() || markers->empty() || !leader.responds()) return;
  const size_t age = world.random(1, std::min(markers->size(), kRecentMarkers));
  const TransactionMarker& marker = (*markers)[markers->size() - age];
  proto::WriteMarkersRequest request;
  request.set_producer_id(marker.producer.id);
  request.set_producer_epoch(marker.producer.epoch);
  request.set_number(marker.number.value);
  request.set_commits(marker.commits);
  request.set_coordinator_epoch(0);
  model::ServerId receiver = state->leader;
  proto::PbParticipants& participants = *request.mutable_participants();
  for (const auto& producer : producers_) {
    if (!marker.commits || !producer->producer_ids().contains(marker.producer.id) || world.chance(0.7))
      continue;
    const auto location = services.tablet().groups->locate(group_of_job(producer->job()));
    if (!location.ok()) return;
    receiver = location->server;
    participants.add_groups(group_of_job(producer->job()));
    break;
  }
  if (participants.groups().empty()) server::write(bucket, *participants.add_buckets());
  sim::run(world, services.loop(), send_marker(&services, receiver, std::move(request)));
  ++repeated_markers;
}

void TransactionWorld::run_for(async::Duration time) {
  for (const async::Instant end = world.now() + time; history.ok() && world.now() < end;) {
    step();
    faults.tend();
    repeat_a_marker();
  }
}

void TransactionWorld::delete_writer_snapshots() {
  const auto is_of_topic = [](const std::string& path) {
    return path.ends_with(model::local_paths::kWriterSnapshotSuffix) && path.contains("/kafka/");
  };
  for (const std::string& uri : store.uris_under("s3://bucket/root/log/")) {
    if (is_of_topic(uri) && world.chance(0.5)) (void)run(files().remove(loop(), uri));
  }
  SimServer& server = servers.tablet_server(static_cast<int32_t>(world.random(0, 2)));
  if (server.running()) server.crash(async::Crash::kProcess);
  const auto disk = server.machine().disk_image().open_for(std::make_shared<bool>(false));
  for (const std::string& path : server.machine().disk_image().files()) {
    if (is_of_topic(path)) disk->remove(path).value();
  }
}

void TransactionWorld::restore() {
  faults.finish();
  stop_consumers();
  destroy_all();
  ledger.note_restore();
  start_from(take_over());
  start_consumers();
}

void TransactionWorld::wait_up_to(async::Duration limit, std::string_view complaint,
                                  const std::function<bool()>& holds) {
  for (const async::Instant end = world.now() + limit; history.ok() && !holds(); step()) {
    faults.tend();
    if (world.now() > end) history.violated("{}", complaint);
  }
}

void TransactionWorld::await_commits() {
  std::vector<int64_t> before;
  before.reserve(kJobs);
  for (int job = 0; job < kJobs; ++job) before.push_back(ledger.acknowledged_position(job));
  for (int job = 0; job < kJobs; ++job) {
    wait_up_to(90s, fmt::format("stuck producer: job {} does not commit", job),
               [&] { return ledger.acknowledged_position(job) > before[static_cast<size_t>(job)]; });
  }
}

// The consumers start again once the transactions have timed out, so that they read everything.
void TransactionWorld::await_consumers() {
  const size_t partitions = ledger.partitions().size();
  for (int pass = 0; pass < 2; ++pass) {
    for (size_t partition = 0; partition < partitions; ++partition) {
      std::optional<int64_t> end;
      const std::string& topic = ledger.partitions()[partition].topic;
      wait_up_to(40s, "stuck consumer: Kafka's does not reach the end of " + topic,
                 [&] { return (end = kafka_consumer_.reached_end(partition)).has_value(); });
      wait_up_to(40s, "stuck consumer: Fluss's does not reach the end of " + topic,
                 [&] { return fluss_consumer_.reached(partition) >= end; });
    }
    stop_consumers();
    if (pass == 0) start_consumers();
  }
}

std::string TransactionWorld::finish() {
  faults.finish();
  await_commits();
  for (const auto& producer : producers_) producer->stop();
  run_for(5s);
  for (const auto& producer : producers_) {
    wait_up_to(40s, fmt::format("stuck consumer: job {} has no stable offset", producer->job()),
               [&] { return producer->report_position(); });
  }
  await_consumers();
  ledger.audit();
  return history.violation();
}

}  // namespace strom::sim

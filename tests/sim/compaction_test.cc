// A compacted topic on a whole cluster with a simulated S3, while servers, links and the store fail. Every
// read of the topic must give each key its last acknowledged value, or a later one. In the end only those are
// left, on no local disk, and the store has no orphan.
#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "kafka/messages/fetch.h"
#include "kafka/messages/produce.h"
#include "model/node_paths.h"
#include "model/topic.h"
#include "tests/sim/cluster_faults.h"
#include "tests/sim/kafka_line.h"
#include "tests/sim/object_store.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class CompactionScenario {
 public:
  explicit CompactionScenario(uint64_t seed)
      : world_(seed),
        history_(world_),
        store_(world_),
        cluster_(world_, 3,
                 {.segment_bytes = "1kb",
                  .min_in_sync = 2,
                  .replication_factor = 3,
                  .max_lag = "3 s",
                  .object_store = &store_,
                  .kafka = true}),
        auditor_(world_, history_, cluster_),
        faults_(world_, history_, cluster_, auditor_, false),
        line_(world_, "kafka-client") {}

  // Returns the first violation.
  std::string run() {
    history_.set_slow_until(async::Instant::never());
    cluster_.metadata().set_session_time(2s);
    cluster_.start().value();
    cluster_.standby().start().value();
    create_topic();
    if (history_.ok()) run_faults();
    wait_for("an acknowledgement", [&] { return produce(); });
    wait_for("the removal of all other records", [&] {
      const auto records = consume();
      return records && records->size() == last_of_each_key(*records).size() &&
             std::ranges::none_of(*records, [&](const auto& one) { return sent_[one.second].is_tombstone; });
    });
    wait_for("the deletion of local segments", [&] { return auditor_.most_segments() == 1; });
    wait_for_orphans(/*written_late=*/false);
    if (history_.ok()) restart_tablet_servers();
    wait_for_orphans(/*written_late=*/true);
    (void)cluster_.stop();
    return history_.violation();
  }

 private:
  struct Sent {
    std::string key;
    bool is_tombstone = false;
  };
  // A record's timestamp is its index in sent_.
  using IndexByOffset = std::map<int64_t, size_t>;

  void create_topic() {
    SimClient admin(world_, "admin", &cluster_);
    const model::TablePath path{"kafka", "t"};
    model::TableDescriptor descriptor = model::topic_descriptor(path.table);
    descriptor.distribution = model::Distribution{1};
    descriptor.properties.set("table.kafka.cleanup.policy", "compact");
    descriptor.properties.set("table.kafka.delete.retention.ms", "3000");
    descriptor.properties.set("table.kafka.max.compaction.lag.ms", "1500");
    wait_for("the topic", [&] {
      if (!sim::run(world_, admin.loop(), admin.create_database(path.database)).ok()) return false;
      if (!sim::run(world_, admin.loop(), admin.create(path, descriptor.to_json())).ok()) return false;
      const auto id = sim::run(world_, admin.loop(), admin.table_id(path));
      if (id.ok()) bucket_ = {*id, std::nullopt, model::BucketId(0)};
      return id.ok();
    });
    sim::run(world_, admin.loop(), admin.close());
  }

  void run_faults() {
    auditor_.watch({bucket_});
    store_.before_delete = [this](const std::string& uri) {
      if (is_committed(uri)) history_.violated("{} is deleted, but the committed manifest needs it", uri);
    };
    store_.before_write = [this](const std::string& machine, const std::string& uri) {
      const model::ServerId leader = cluster_.leadership(bucket_)->leader;
      if (leader != model::kNoServer && cluster_.tablet_server(leader.value).machine().name() != machine)
        of_deposed_leaders_.insert(uri);
    };
    faults_.set_object_store(&store_);
    faults_.set_clients({"kafka-client"});
    for (const ClusterFault fault :
         {ClusterFault::kStoreErrors, ClusterFault::kStoreOutage, ClusterFault::kCrashAtStoreRequest,
          ClusterFault::kKill, ClusterFault::kPowerLoss, ClusterFault::kRestart, ClusterFault::kPause,
          ClusterFault::kLateLink, ClusterFault::kIsolation}) {
      if (world_.chance(0.5)) faults_.add(fault, 15s);
    }
    for (const async::Instant end = world_.now() + 20s; history_.ok() && world_.now() < end; pass_time()) {
      (void)produce();
      if (world_.chance(0.3)) (void)consume();
    }
    faults_.finish();
  }

  void wait_for_orphans(bool written_late) {
    for (const std::string& uri : store_.uris_under("s3://bucket/root/log/")) {
      if ((store_.was_written_late(uri) || of_deposed_leaders_.contains(uri)) && !written_late) continue;
      wait_for("the deletion of " + uri, [&] { return store_.find(uri) == nullptr || is_committed(uri); });
    }
  }

  // A write that the store applies late, or that a deposed leader makes, leaves a file to the next leader.
  void restart_tablet_servers() {
    constexpr auto kLatestWrite = 4s;  // SimObjectStore delays a request by up to 3 s.
    for (const async::Instant end = world_.now() + kLatestWrite; world_.now() < end;) pass_time();
    for (int32_t id = 0; id < cluster_.size(); ++id) {
      (void)cluster_.tablet_server(id).stop();
      cluster_.tablet_server(id).start().value();
      wait_for("the replicas", [&] { return auditor_.out_of_sync().empty(); });
    }
  }

  // Returns whether the batch was acknowledged.
  bool produce() {
    const size_t first = sent_.size();
    kafka::BatchBuilder builder({.compression = static_cast<kafka::Compression>(world_.random(0, 4))});
    for (int64_t i = 0, count = static_cast<int64_t>(world_.random(1, 4)); i < count; ++i) {
      const Sent sent{std::to_string(world_.random(0, 40)), world_.chance(0.2)};
      builder.add({model::Offset(i), std::ssize(sent_), as_bytes(sent.key),
                   sent.is_tombstone ? std::nullopt : std::optional(as_bytes("value"))});
      sent_.push_back(sent);
    }
    kafka::ProduceRequest request{.timeout_ms = 1500, .topics = {{"t", {{0}}}}};
    request.topics[0].partitions[0].records.bytes = Slice::own(std::move(builder).finish());
    const auto response =
        line_.call<kafka::ProduceResponse>(cluster_.leader_of(bucket_), 7, std::move(request));
    const auto* outcome = response.ok() ? &response->topics.at(0).partitions.at(0) : nullptr;
    const bool is_acknowledged = outcome != nullptr && outcome->error == kafka::Code::kNone;
    for (size_t index = first; index < sent_.size(); ++index) {
      if (is_acknowledged) note(outcome->base_offset + static_cast<int64_t>(index - first), index);
      if (!is_acknowledged && sent_[index].is_tombstone) maybe_deleted_.insert(sent_[index].key);
    }
    return is_acknowledged;
  }

  void note(int64_t offset, size_t index) {
    const size_t known = known_.try_emplace(offset, index).first->second;
    if (known != index) history_.violated("offset {} has record {}, but had record {}", offset, index, known);
  }

  // Adds the records of one fetch. Returns whether it has reached the end.
  Result<bool> fetch(int64_t& from, IndexByOffset& records) {
    const auto max_bytes = static_cast<int32_t>(world_.random(1, 4000));
    const auto response = STROM_TRY(line_.call<kafka::FetchResponse>(
        cluster_.leader_of(bucket_), 11,
        kafka::FetchRequest{.topics = {{"t", {{.offset = from, .max_bytes = max_bytes}}}}}));
    const kafka::FetchResponse::Partition& partition = response.topics.at(0).partitions.at(0);
    if (partition.error == kafka::Code::kOffsetOutOfRange)
      history_.violated("offset {} is out of range", from);
    if (partition.error != kafka::Code::kNone) return kafka::error(partition.error, "the fetch failed");
    RawBuffer storage;
    for (ByteView rest = partition.records.bytes.view(); !rest.empty();) {
      const kafka::RecordBatch batch = kafka::RecordBatch::parse(rest).value();
      batch.check_crc().value();
      kafka::RecordReader reader = kafka::RecordReader::open(batch, storage).value();
      for (kafka::Record record; reader.next(record);) {
        const auto index = static_cast<size_t>(record.timestamp);
        if (as_text(record.key.value()) != sent_.at(index).key || !record.value != sent_[index].is_tombstone)
          history_.violated("the record at offset {} has changed", record.offset);
        note(record.offset.value, index);
        if (record.offset.value >= from) records[record.offset.value] = index;
      }
      reader.status().value();
      from = batch.header.last_offset().value + 1;
      rest = rest.subspan(batch.size());
    }
    return from >= partition.high_watermark;
  }

  // Reads and checks the whole topic. Returns nothing if that fails, or takes long enough to miss a
  // tombstone.
  std::optional<IndexByOffset> consume() {
    IndexByOffset records;
    int64_t from = 0;
    const async::Instant deadline = world_.now() + 300ms;
    for (bool is_done = false; !is_done;) {
      const Result<bool> fetched = fetch(from, records);
      if (!fetched.ok() || world_.now() > deadline) return std::nullopt;
      is_done = *fetched;
    }
    // The high watermark of a new or deposed leader may be behind.
    if (!known_.empty() && from <= known_.rbegin()->first) return std::nullopt;
    const auto found = last_of_each_key(records);
    for (const auto& [key, offset] : last_of_each_key(known_)) {
      const bool may_be_absent = sent_[known_[offset]].is_tombstone || maybe_deleted_.contains(key);
      if (found.contains(key) ? found.at(key) != offset : !may_be_absent)
        history_.violated("key {} lacks its last record, at offset {}", key, offset);
    }
    return records;
  }

  std::map<std::string, int64_t> last_of_each_key(const IndexByOffset& records) const {
    std::map<std::string, int64_t> last;
    for (const auto& [offset, index] : records) last[sent_[index].key] = offset;
    return last;
  }

  bool is_committed(const std::string& uri) {
    const auto* entry = cluster_.metadata().tree().find(model::node_paths::remote_logs(bucket_));
    if (entry == nullptr || entry->node.data.empty()) return false;
    const std::string path =
        model::RemoteLogNode::parse_json(as_text(entry->node.data)).value().manifest_path;
    const Buffer* manifest = store_.find(path);
    const std::string directory = async::parent_path(uri);
    const std::string id = '"' + directory.substr(directory.rfind('/') + 1) + '"';
    return uri == path || (manifest != nullptr && as_text(*manifest).contains(id));
  }

  void pass_time() {
    world_.run_for(100ms);
    faults_.tend();
    auditor_.look();
  }

  void wait_for(std::string_view what, const std::function<bool()>& done) {
    for (const async::Instant end = world_.now() + 90s; history_.ok() && !done(); pass_time()) {
      if (world_.now() > end) history_.violated("timed out waiting for {}", what);
    }
  }

  async::SimWorld world_;
  History history_;
  std::set<std::string> of_deposed_leaders_;  // the URIs that they have written
  SimObjectStore store_;
  SimCluster cluster_;
  Auditor auditor_;
  ClusterFaults faults_;
  KafkaLine line_;
  model::TableBucket bucket_;
  std::vector<Sent> sent_;
  IndexByOffset known_;                  // what was acknowledged or read
  std::set<std::string> maybe_deleted_;  // by a tombstone that may have come and gone unseen
};

TEST(CompactionSimulation, EachKeyKeepsItsLastValueThroughFaults) {
  set_up_logging();
  for (const uint64_t seed : seeds(2, 100)) ASSERT_EQ(CompactionScenario(seed).run(), "") << run_again(seed);
}

}  // namespace
}  // namespace strom::sim

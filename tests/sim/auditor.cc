#include "tests/sim/auditor.h"

#include <algorithm>

#include "model/kv_snapshot_node.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "tests/sim/file_faults.h"

namespace strom::sim {

using async::Task;
using model::Offset;
using model::TableBucket;
using server::TabletShard;

namespace {

constexpr size_t kReplicas = 3;  // of each bucket

}  // namespace

Auditor::Reports Auditor::reports_of(TabletShard& shard) {
  Reports reports;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    Report report{
        .bucket = bucket,
        .leads = replica->is_leader(),
        .epoch = replica->leader_epoch(),
        .watermark = replica->high_watermark(),
        .confirmed_loss = replica->trusts_watermark() ? replica->state().loss_epoch : model::LeaderEpoch(-1),
        .end = replica->log().end_offset(),
        .start = replica->log().start_offset(),
        .segments = replica->log().segments().size(),
        .keyed = replica->table().has_primary_key()};
    if (const kv::KvTablet* state = replica->state_if_open()) report.applied = state->mark().applied;
    report.standby = replica->standby_offset();
    reports[bucket] = report;
  }
  return reports;
}

Auditor::Reports Auditor::ask(int32_t server) {
  Reports all;
  if (!cluster_.tablet_server(server).responds()) return all;
  const server::Services& services = cluster_.tablet_server(server).server().services();
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard)
    all.merge(run(world_, services.loop(), services.tablet(shard, reports_of, Reports())));
  return all;
}

std::vector<Auditor::ServerReport> Auditor::ask_all() {
  std::vector<ServerReport> all;
  for (int32_t server = 0; server < cluster_.size(); ++server)
    all.push_back({.known = cluster_.is_known(server), .replicas = ask(server)});
  return all;
}

void Auditor::look() {
  const std::vector<ServerReport> all = ask_all();
  for (int32_t server = 0; server < cluster_.size(); ++server) {
    for (const auto& [bucket, report] : all[static_cast<size_t>(server)].replicas) {
      if (report.leads) check_leader(server, report);
      if (report.standby) check_standby(server, report);
      if (remote_end_ && report.start > remote_end_(bucket)) {
        history_.violated("bucket {}: the log on server {} starts at {}, but the remote log ends at {}",
                          bucket, server, report.start, remote_end_(bucket));
      }
      if (report.applied.value_or(Offset(0)) > report.watermark) {
        history_.violated("bucket {}: the state on server {} has rows up to {}, above the watermark of {}",
                          bucket, server, *report.applied, report.watermark);
      }
    }
  }
  for (const TableBucket& bucket : buckets_) check_members(bucket, all);
}

void Auditor::check_leader(int32_t server, const Report& report) {
  const Leader leader{server, cluster_.tablet_server(server).server().services().facts().life.incarnation};
  const auto [known, is_new] = leaders_.try_emplace({report.bucket, report.epoch}, leader);
  if (is_new) history_.trace(fmt::format("server {} leads {} {}", server, report.bucket, report.epoch));
  if (known->second == leader) return;
  history_.violated(
      "bucket {}: epoch {} was led by server {} incarnation {}, and is by server {} incarnation {}",
      report.bucket, report.epoch, known->second.first, known->second.second, server, leader.second);
}

// A restarted replica's watermark may lag behind its store, so the bound is the end of its log.
void Auditor::check_standby(int32_t server, const Report& report) {
  standbys_.emplace(report.bucket, server);
  if (!report.applied && *report.standby <= report.end) return;
  history_.violated("bucket {}: server {} has a standby store at {}, a log that ends at {}, and {} KV tablet",
                    report.bucket, server, *report.standby, report.end, report.applied ? "a" : "no");
}

void Auditor::check_members(const TableBucket& bucket, const std::vector<ServerReport>& all) {
  const auto state = cluster_.leadership(bucket);
  if (!state) return;
  Offset needed = history_.known_end(bucket);
  std::vector<model::ServerId> members = state->isr;
  members.insert(members.end(), state->eligible.begin(), state->eligible.end());
  for (size_t id = 0; id < all.size(); ++id) {
    const auto report = all[id].replicas.find(bucket);
    if (report == all[id].replicas.end()) continue;
    // A follower that returns after a loss has the watermark of the lost rows until it has met the leader.
    const bool is_member = std::ranges::count(members, model::ServerId(static_cast<int32_t>(id))) > 0;
    if (!is_member && !report->second.leads && report->second.confirmed_loss < state->loss_epoch) continue;
    needed = std::max(needed, report->second.watermark);
  }
  for (const model::ServerId member : members) {
    const ServerReport& server = all.at(static_cast<size_t>(member.value));
    const auto report = server.replicas.find(bucket);
    if (!server.known || report == server.replicas.end() || report->second.end >= needed) continue;
    history_.violated("bucket {}: server {} counts as in sync, but has offsets up to {} only, not {}", bucket,
                      member, report->second.end, needed);
  }
}

Task<Result<Auditor::Rows>> Auditor::rows_of(TabletShard& shard, TableBucket bucket) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  Rows rows{.start = replica->log().start_offset(), .watermark = replica->high_watermark()};
  Buffer records;
  for (Offset next = rows.start; next < rows.watermark;) {
    const auto read = STROM_CO_TRY(co_await replica->log().read(
        {.from = next, .upper_bound = rows.watermark, .max_bytes = 1 << 20, .check_crc = true}));
    if (read.records.empty()) break;
    append(records, read.records.view());
    next = read.next_offset;
  }
  rows.records = Slice::own(std::move(records));
  co_return rows;
}

void Auditor::read(int32_t server, const TableBucket& bucket) {
  if (!cluster_.tablet_server(server).responds()) return;
  const server::Services& services = cluster_.tablet_server(server).server().services();
  const auto rows =
      run(world_, services.loop(),
          services.tablet(
              services.owner(bucket), [bucket](TabletShard& shard) { return rows_of(shard, bucket); },
              server::Services::stopping));
  // It has no replica, or died meanwhile.
  if (!rows.ok()) return;
  const Offset end = history_.read(bucket, rows->start, rows->records.view());
  if (history_.ok() && end != rows->watermark) {
    history_.violated("bucket {}: server {} has a watermark of {}, but its rows end at {}", bucket, server,
                      rows->watermark, end);
  }
}

void Auditor::read() {
  look();
  for (const TableBucket& bucket : buckets_) {
    for (int32_t server = 0; server < cluster_.size() && history_.ok(); ++server) read(server, bucket);
  }
}

void Auditor::expect_survivors(const std::set<int32_t>& given_up) {
  std::map<TableBucket, Offset> ends;
  for (const TableBucket& bucket : buckets_) {
    const auto* remote = cluster_.metadata().tree().find(model::node_paths::remote_logs(bucket));
    ends[bucket] =
        remote != nullptr ? model::RemoteLogNode::parse_json(as_text(remote->node.data))->end : Offset(0);
    const std::string snapshots = model::node_paths::snapshots(bucket);
    const auto* parent = cluster_.metadata().tree().find(snapshots);
    if (parent == nullptr) continue;
    for (const std::string& id : parent->children) {
      const auto* snapshot = cluster_.metadata().tree().find(fmt::format("{}/{}", snapshots, id));
      ends[bucket] = std::max(
          ends[bucket], model::KvSnapshotNode::parse_json(as_text(snapshot->node.data)).value().log_offset);
    }
  }
  for (int32_t server = 0; server < cluster_.size(); ++server) {
    if (given_up.contains(server)) continue;
    for (const auto& [path, content] : copy_files(cluster_.tablet_server(server), kDataDir)) {
      if (!path.ends_with(".log") || path.contains(model::local_paths::kOrphanedLogs)) continue;
      const auto log =
          model::local_paths::parse_bucket_dir(async::parent_path(path).substr(kDataDir.size() + 1));
      if (log && !log->is_kv && ends.contains(log->bucket))
        ends[log->bucket] = std::max(ends[log->bucket], history_.known_end_in(log->bucket, content));
    }
  }
  for (const auto& [bucket, end] : ends) history_.log_ends(bucket, end, Loss::kUnsynced);
}

std::string Auditor::out_of_sync() {
  for (int32_t server = 0; server < cluster_.size(); ++server) {
    if (!cluster_.tablet_server(server).responds()) return fmt::format("server {} does not run", server);
    if (!cluster_.is_known(server)) return fmt::format("the coordinator does not know server {}", server);
  }
  const std::vector<ServerReport> all = ask_all();
  for (const TableBucket& bucket : buckets_) {
    const auto state = cluster_.leadership(bucket);
    if (!state || state->leader == model::kNoServer || state->isr.size() < kReplicas ||
        !state->eligible.empty())
      return fmt::format("bucket {} is not in sync: {}", bucket, state ? state->to_json() : "it is gone");
    // The coordinator may not have heard yet that a log is incomplete.
    const auto is_open = [&](const ServerReport& server) { return server.replicas.contains(bucket); };
    if (static_cast<size_t>(std::ranges::count_if(all, is_open)) < kReplicas)
      return fmt::format("bucket {} has an offline replica", bucket);
  }
  return "";
}

size_t Auditor::most_segments() {
  size_t most = 0;
  for (const ServerReport& server : ask_all()) {
    for (const auto& [bucket, report] : server.replicas)
      most = std::max(most, report.keyed ? 0 : report.segments);
  }
  return most;
}

bool Auditor::all_same() {
  if (!out_of_sync().empty()) return false;
  const std::vector<ServerReport> all = ask_all();
  return std::ranges::all_of(buckets_, [&](const TableBucket& bucket) {
    std::set<Offset> positions;
    for (const ServerReport& server : all) {
      const auto report = server.replicas.find(bucket);
      if (report == server.replicas.end()) continue;
      positions.insert(report->second.end);
      positions.insert(report->second.watermark);
    }
    return positions.size() == 1;
  });
}

}  // namespace strom::sim

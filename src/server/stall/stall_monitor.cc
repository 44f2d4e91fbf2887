#include "server/stall/stall_monitor.h"

#include "base/contains.h"
#include "base/logging.h"
#include "rpc/connection_host.h"
#include "rpc/identity.h"
#include "server/cluster/readiness.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"
#include "server/wal/service.h"

namespace strom::server {

using async::Task;

namespace {

constexpr Millis kLongestStallTimeout = std::chrono::hours(24);

// A replica that its bucket needs goes on fetching, or the high watermark would stand still, and no segment
// could be uploaded and evicted. The cached ISR may name a server that left before the verdict.
bool is_full_and_dispensable(TabletShard& shard, model::ServerId server, const replica::Replica& replica) {
  const BucketMetadata* bucket = shard.metadata.find_bucket(replica.bucket());
  const auto is_live = [&shard](model::ServerId member) { return shard.metadata.servers().contains(member); };
  return shard.disks[&replica.log().directory()].locked() && bucket != nullptr &&
         !contains(bucket->isr, server) &&
         std::cmp_greater_equal(std::ranges::count_if(bucket->isr, is_live), replica.min_in_sync());
}

}  // namespace

StallMonitor::StallMonitor(const Services& home, Home& place, std::vector<rpc::ConnectionHost*> hosts)
    : home_(home),
      place_(place),
      hosts_(std::move(hosts)),
      scope_(home.loop()),
      store_(home, remote::wal::Store{*home.facts().remote, home.loop(), {}}.directory(), timing_, scope_),
      peers_(home, place.options->current().get(option::kInternalListenerName), timing_),
      leadership_(home, place.metastore) {}

// Each shard has a task of its own, so that one that blocks delays nothing else.
void StallMonitor::start() {
  shards_.resize(home_.tablet_shards());
  for (const auto& directory : place_.directories->all()) disks_.emplace_back(*directory, timing_, scope_);
  scope_.spawn(probe_storage());
  scope_.spawn(probe_peers());
  scope_.spawn(watch_membership());
  for (size_t shard = 0; shard < shards_.size(); ++shard) scope_.spawn(watch_shard(shard));
}

Task<void> StallMonitor::stop() {
  co_await scope_.stop();
  co_await peers_.stop();
}

proto::PbFindings StallMonitor::answer(const proto::PbStallPoll& poll) {
  proto::PbFindings findings;
  if (scope_.stopping() || poll.timeout_ms() <= 0) return findings;
  if (poll.coordinator_epoch() >= home_.tablet().coordinator_epoch.value) {
    poll_ = poll;
    polled_ = now();
    timing_.timeout = std::min(Millis(poll.timeout_ms()), kLongestStallTimeout);
    if (shards_.empty()) start();
    update_store_probe();
  }
  *findings.mutable_disk() = worst_disk(&DiskProbe::progress);
  *findings.mutable_space() = worst_disk(&DiskProbe::space);
  *findings.mutable_store() = store_.report();
  commits_.observe(place_.wal_service->waiting_since(), now());
  *findings.mutable_wal() =
      commits_.report(now(), "no write-ahead object commits" + place_.wal_service->load().failure_note());
  if (needs_store() && findings.store().has_failing_ms())
    *findings.mutable_wal() = worse_of(findings.wal(), findings.store());
  update_fetches();
  for (const auto& [leader, finding] : fetches_) {
    proto::PbProbe& probe = *findings.add_peers();
    probe = finding.report(now(), "fetches get no response");
    probe.set_peer(leader.value);
  }
  for (proto::PbProbe& probe : peers_.report()) {
    if (!fetches_.contains(model::ServerId(probe.peer()))) *findings.add_peers() = std::move(probe);
  }
  return findings;
}

// The replicas of an offline directory have failed over already.
proto::PbProbe StallMonitor::worst_disk(const std::function<proto::PbProbe(DiskProbe&)>& read) {
  std::optional<proto::PbProbe> worst;
  for (DiskProbe& disk : disks_) {
    if (!disk.directory().offline()) worst = worst ? worse_of(*worst, read(disk)) : read(disk);
  }
  return worst.value_or(proto::PbProbe());
}

bool StallMonitor::is_disk_stalled() {
  const proto::PbProbe disk = worst_disk(&DiskProbe::progress);
  return disk.has_failing_ms() && Millis(disk.failing_ms()) >= timing_.timeout;
}

bool StallMonitor::has_verdict(std::string_view cause) const {
  return std::ranges::find(poll_.verdict(), cause) != poll_.verdict().end();
}

Status StallMonitor::check_ready() {
  if (leadership_.has_stale_metadata()) return Error{ErrorCode::kServerNotExist, stale_metadata().message};
  if (!has_verdict("disk") || !is_disk_stalled()) return {};
  return make_error(ErrorCode::kServerNotExist, "tablet server {} is stalled: {}", home_.facts().server,
                    worst_disk(&DiskProbe::progress).detail());
}

// A bucket that is still opening, or has moved away, writes no object whose commit could be overdue.
bool StallMonitor::needs_store() const {
  return has_verdict("store") || recoveries_.report(now(), "").has_failing_ms();
}

void StallMonitor::update_store_probe() {
  if (std::ranges::any_of(shards_, &ShardView::opens_diskless)) {
    recoveries_.wait(now());
  } else {
    recoveries_.succeed(now());
  }
  store_.set_wanted(!misses_polls() && (poll_.probe_store() || needs_store()));
}

// A leader that answers any shard makes progress.
void StallMonitor::update_fetches() {
  std::map<model::ServerId, std::optional<async::Instant>> leaders;
  for (const ShardView& shard : shards_) {
    for (const auto& [leader, since] : shard.leaders) {
      auto& merged = leaders.try_emplace(leader, since).first->second;
      merged = merged && since ? std::max(merged, since) : std::nullopt;
    }
  }
  std::erase_if(fetches_, [&leaders](const auto& entry) { return !leaders.contains(entry.first); });
  for (const auto& [leader, since] : leaders)
    fetches_.try_emplace(leader, timing_).first->second.observe(since, now());
}

Task<void> StallMonitor::probe_storage() {
  while (!scope_.stopping()) {
    bool is_full = false;
    for (DiskProbe& disk : disks_) {
      if (disk.directory().offline()) continue;
      const bool locked = home_.tablet().disks[&disk.directory()].locked();
      disk.tick(locked, place_.options->current().get(option::kDiskWriteRecoverRatio));
      is_full = is_full || locked;
    }
    const bool holds = is_full && has_verdict("space");
    if (std::exchange(holds_fetches_, holds) != holds)
      log_warn("server", "replication to a full disk changed paused={}", holds);
    if (has_verdict("disk") && is_disk_stalled()) disconnect_clients(true);
    update_store_probe();
    co_await async::sleep_for(scope_.loop(), timing_.interval(), &scope_.stop_source());
  }
}

// The metadata cache may leave out a stalled server, so its address comes from the metadata store.
Task<void> StallMonitor::probe_peers() {
  PeerProbe::Targets targets;
  while (!scope_.stopping()) {
    if (!poll_.probe_peers().empty() && !misses_polls() && place_.metastore.connected()) {
      auto registered = co_await read_servers(place_.metastore);
      if (registered.ok()) targets = std::move(registered->tablet_servers);
    }
    std::erase_if(targets, [this](const auto& target) {
      return target.first == home_.facts().server || !contains(poll_.probe_peers(), target.first.value);
    });
    peers_.tick(targets);
    co_await async::sleep_for(scope_.loop(), timing_.interval(), &scope_.stop_source());
  }
}

// A server that led nothing finds no successor in the metadata store. Missed polls alone prove nothing, since
// there may be no coordinator, so it asks whether the other servers still list it.
Task<void> StallMonitor::watch_membership() {
  const auto is_cut_off = [this] {
    return misses_polls() && place_.metastore.connected() && home_.tablet().has_roles;
  };
  while (!scope_.stopping()) {
    Status listed;
    if (is_cut_off()) listed = co_await place_.readiness->check();
    is_dropped_ = !listed.ok() && is_cut_off();
    co_await async::sleep_for(scope_.loop(), timing_.interval(), &scope_.stop_source());
  }
}

Task<void> StallMonitor::watch_shard(size_t shard) {
  while (!scope_.stopping()) {
    const bool may_be_deposed = misses_polls() || is_disk_stalled();
    if (may_be_deposed) co_await leadership_.check(shard);
    co_await exchange_with(shard);
    co_await async::sleep_for(scope_.loop(), timing_.interval() / (may_be_deposed ? 2 : 1),
                              &scope_.stop_source());
  }
}

Task<void> StallMonitor::exchange_with(size_t shard) {
  const auto visit = [server = home_.facts().server,
                      is_stale = leadership_.has_stale_metadata() || is_dropped_, holds = holds_fetches_,
                      overdue = timing_.overdue(),
                      counts = worst_disk(&DiskProbe::progress).has_failing_ms()](TabletShard& tablet) {
    tablet.has_stale_metadata = is_stale;
    replica::Fetcher& fetcher = tablet.replicas.fetcher();
    fetcher.hold_if(nullptr);
    if (holds) fetcher.hold_if(std::bind_front(is_full_and_dispensable, std::ref(tablet), server));
    ShardView view{fetcher.silent_since(overdue), tablet.replicas.opens_diskless()};
    const auto leads = [](const auto& entry) { return entry.second->is_leader(); };
    if (counts) view.led_buckets = std::ranges::count_if(tablet.replicas.replicas(), leads);
    return view;
  };
  ShardView view = co_await home_.tablet(shard, visit, ShardView());
  const std::optional<size_t> led_before = shards_[shard].led_buckets;
  if (view.led_buckets && !is_disk_stalled()) view.led_buckets = std::max(view.led_buckets, led_before);
  if (view.led_buckets && view.led_buckets < led_before) {
    log_warn("server", "disconnecting clients, the disk is stalled and leaders have moved shard={}", shard);
    disconnect_clients(false);
  }
  shards_[shard] = std::move(view);
}

// A request cannot be withdrawn from a hanging write, but every client refreshes its metadata and retries
// after a disconnect. Such requests also keep their memory, so that later ones may not even be read.
void StallMonitor::disconnect_clients(bool only_blocked) {
  const auto is_chosen = [only_blocked](const rpc::ServerConnection& connection) {
    const rpc::ConnectionInfo& info = connection.info();
    const bool is_member = info.session.internal &&
                           (info.client_software == rpc::kMemberSoftware || info.client_software.empty());
    return !is_member && (!only_blocked || connection.awaits_write_memory());
  };
  for (rpc::ConnectionHost* host : hosts_)
    host->loop().post([host, is_chosen] { host->close_if(is_chosen); });
}

}  // namespace strom::server

#include "server/wal/keeper.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/registrations.h"
#include "coordinator/wal/rules.h"
#include "fs/uri.h"
#include "objectstore/s3_file_system.h"
#include "remote/wal/stream.h"
#include "rpc/proto/wal.pb.h"
#include "rpc/typed.h"
#include "server/backup/backup.h"
#include "server/backup/deferred_deletions.h"
#include "server/convert/names.h"
#include "server/storage/stored_logs.h"

namespace strom::server {

using async::Task;
using coordinator::BucketPlace;
using model::TableBucket;
using remote::wal::Store;

namespace {

constexpr async::Duration kKeeperTimeout = std::chrono::seconds(15);
constexpr async::Duration kLongestSweepInterval = std::chrono::minutes(1);
constexpr async::Duration kReturnCheckInterval = std::chrono::seconds(1);

std::set<std::string> used_streams(const coordinator::State& state) {
  std::set<std::string> used;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    for (const model::WalSpan& span : place.bucket->leadership.wal.spans) used.insert(span.stream);
  });
  return used;
}

coordinator::AttachSpans attachments_of(const proto::UpdateWalTailsRequest& request) {
  coordinator::AttachSpans event;
  for (const proto::PbWalTailUpdate& update : request.buckets()) {
    if (!update.has_attach() || !model::wal_stream_owner(update.attach().stream())) continue;
    const proto::PbWalSpan& span = update.attach();
    event.buckets[table_bucket(update.bucket())] = {
        {span.stream(), model::LeaderEpoch(span.leader_epoch()), model::Offset(span.start())},
        span.has_salvaged_from() ? std::optional(model::Offset(span.salvaged_from())) : std::nullopt};
  }
  return event;
}

Task<Result<proto::UpdateWalTailsResponse>> update_at_home(Home& home, proto::UpdateWalTailsRequest request) {
  const auto keeper = home.wal;
  if (keeper == nullptr) co_return no_coordinator();
  co_return co_await keeper->update(std::move(request));
}

}  // namespace

WalKeeper::WalKeeper(const Services& home, coordinator::Coordinator& coordinator, backup::Backup& backup)
    : home_(home),
      coordinator_(coordinator),
      backup_(backup),
      files_(home.facts().deletions != nullptr ? home.facts().deletions->direct() : *home.facts().remote),
      scope_(home.loop()) {}

// Clients of a network file system cache that a file is absent, so a deposed leader could miss its seal.
Status WalKeeper::check_one_host() const {
  if (!fs::local_path(files_.root()).ok()) return {};
  const std::string& listener = coordinator_.settings().options.get(option::kInternalListenerName);
  std::set<std::string> hosts;
  for (const auto& [server, registration] : coordinator_.state().servers) {
    if (const model::Endpoint* endpoint = model::find_endpoint(registration.endpoints, listener))
      hosts.insert(endpoint->host);
  }
  if (hosts.size() <= 1) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "remote.data.dir is the directory {}, in which one host may not see another's files at "
                    "once; use an s3:// URI, or that of another object store",
                    files_.root());
}

Task<Status> WalKeeper::admit(coordinator::CreateTable event) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  // An invalid request must not close the cluster to older releases.
  STROM_CO_TRY(coordinator_.check(event));
  const coordinator::TableState* existing = coordinator_.state().find_table(event.path);
  if (existing != nullptr && coordinator::is_diskless(*existing)) co_return Status();
  const Options& options = coordinator_.settings().options;
  Status usable = check_one_host();
  if (!options.is_set(option::kRemoteDataDir) || !uploads_log_segments(options)) {
    usable = Error{ErrorCode::kInvalidConfig,
                   "the remote log is off; set remote.data.dir to an object store on all servers, and keep "
                   "remote.log.task-interval-duration above 0"};
  }
  const Store store{files_, scope_.loop(), scope_.deadline_after(kKeeperTimeout)};
  if (objectstore::S3FileSystem* objects = home_.facts().s3; usable.ok() && objects != nullptr)
    usable = co_await objects->try_conditional_writes(store.loop, files_.root(), store.deadline);
  if (usable.ok()) usable = co_await store.check_guarantees(home_.runtime().random());
  if (scope_.stopping()) co_return no_coordinator();  // A cancelled probe says nothing about the store.
  if (!usable.ok()) {
    co_return in_context(usable.error(), "cannot create {} with table.storage=object", event.path);
  }
  co_return co_await coordinator::require_feature(coordinator_, model::feature::kDisklessTables);
}

Task<Status> WalKeeper::check_shared(std::string stream) {
  if (shared_.contains(stream)) co_return Status();
  STROM_CO_TRY(check_one_host());
  const remote::wal::Stream files({files_, scope_.loop(), scope_.deadline_after(kKeeperTimeout)}, stream);
  if (!STROM_CO_TRY(co_await files.read_seal(0))) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "{} not found on the coordinator; remote.data.dir must be the same on all servers",
                         files.seal_path(0));
  }
  shared_.insert(std::move(stream));
  co_return Status();
}

Task<Result<proto::UpdateWalTailsResponse>> WalKeeper::update(proto::UpdateWalTailsRequest request) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  if (request.buckets().empty()) {
    STROM_CO_TRY(co_await coordinator_.permit_release(scope_.until_stopped()));
    co_return proto::UpdateWalTailsResponse();
  }
  if (const Status current = co_await backup_.persist_descriptors({}); !current.ok()) {
    // After a restore, the remedy for outdated metadata would fence the new cluster.
    if (!fs::is_transient(current.error()))
      STROM_CO_TRY(co_await coordinator_.permit_release(scope_.until_stopped()));
    co_return current.error();
  }
  const coordinator::AttachSpans event = attachments_of(request);
  for (const auto& [bucket, attachment] : event.buckets)
    STROM_CO_TRY(co_await check_shared(attachment.span.stream));
  STROM_CO_TRY(co_await coordinator_.submit(event));
  for (const auto& [bucket, attachment] : event.buckets) swept_.erase(attachment.span.stream);
  proto::UpdateWalTailsResponse response;
  std::vector<TableBucket> persisted;
  for (const proto::PbWalTailUpdate& update : request.buckets()) {
    if (update.persist()) persisted.push_back(table_bucket(update.bucket()));
    proto::PbWalTail& state = *response.add_buckets();
    const auto place = coordinator_.state().find_bucket(table_bucket(update.bucket()));
    if (!place) continue;
    state.set_tail_json(place->bucket->leadership.wal.to_json());
    state.set_leader_epoch(place->bucket->leadership.leader_epoch.value);
    state.set_schema_id(place->table->schema_id.value);
  }
  STROM_CO_TRY(co_await backup_.persist_descriptors(std::move(persisted)));
  STROM_CO_TRY(co_await coordinator_.permit_release(scope_.until_stopped()));
  co_return response;
}

// Streams outlive the last diskless table.
Task<void> WalKeeper::await_first_use() {
  const auto used = co_await coordinator::read_used_features(coordinator_.store());
  const auto is_diskless = [](const auto& table) { return coordinator::is_diskless(table.second); };
  while (used.ok() && !used->contains(model::feature::kDisklessTables) && !scope_.stopping() &&
         std::ranges::none_of(coordinator_.state().tables, is_diskless))
    co_await coordinator_.changed().wait(scope_.until_stopped());
  scope_.spawn(keep_sweeping());
  scope_.spawn(return_buckets());
}

Task<void> WalKeeper::keep_sweeping() {
  const async::Duration interval = std::min<async::Duration>(
      coordinator_.settings().options.get(option::kWalConsolidationInterval), kLongestSweepInterval);
  Status last;
  std::string revisited;
  while (co_await async::sleep_for(scope_.loop(), interval, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    // A deposed writer or a late request can add objects to a swept stream, so each round revisits one.
    auto next = swept_.upper_bound(revisited);
    if (next == swept_.end()) next = swept_.begin();
    if (next != swept_.end()) revisited = std::move(swept_.extract(next).value());
    Status done = co_await sweep();
    if (!done.ok() && last.ok() && !scope_.stopping())
      log_warn("wal", "failed to delete unused write-ahead objects, retrying reason={}",
               done.error().message);
    last = std::move(done);
  }
}

Task<Status> WalKeeper::sweep() {
  const Store store{files_, scope_.loop(), scope_.until_stopped()};
  const std::set<std::string> used = used_streams(coordinator_.state());
  for (const std::string& name : STROM_CO_TRY(co_await store.streams())) {
    if (used.contains(name) || !swept_.insert(name).second) continue;
    const Status done = co_await sweep_stream(name);
    if (!done.ok()) swept_.erase(name);
    STROM_CO_TRY(done);
  }
  co_return Status();
}

// An object has only batches of terms that were attached before it was written. So it is garbage if no tail
// names its stream after it was listed, even if the stream's writer is alive.
Task<Status> WalKeeper::sweep_stream(std::string name) {
  const remote::wal::Stream stream({files_, scope_.loop(), scope_.until_stopped()}, name);
  const remote::wal::StreamListing listing = STROM_CO_TRY(co_await stream.list());
  STROM_CO_TRY(co_await coordinator_.submit(coordinator::AttachSpans()));
  if (used_streams(coordinator_.state()).contains(name)) {
    swept_.erase(name);
    co_return Status();
  }
  shared_.erase(name);
  // A release that knows no packs leaves them behind.
  const auto end_of = [](const auto& files) { return files.empty() ? 0 : files.rbegin()->first + 1; };
  if (const uint64_t end = std::max(end_of(listing.objects), end_of(listing.packs)); end > 0) {
    STROM_CO_TRY(co_await backup_.persist_descriptors({}));
    const auto permit = STROM_CO_TRY(co_await coordinator_.permit_release(scope_.until_stopped()));
    STROM_CO_TRY(co_await stream.trim(permit, end));
  }
  std::vector<metastore::Operation> writes{
      metastore::Operation::remove_tree(fmt::format("{}/{}", model::kWalFloorsNode, name))};
  STROM_CO_TRY(co_await coordinator_.store().commit(std::move(writes)));
  co_return Status();
}

Task<void> WalKeeper::return_buckets() {
  const async::Duration delay = coordinator_.settings().options.get(option::kPreferredLeaderDelay);
  std::map<std::pair<model::ServerId, model::Incarnation>, async::Instant> sound_since;
  while (delay > async::Duration(0) &&
         co_await async::sleep_for(scope_.loop(), kReturnCheckInterval, &scope_.stop_source()) ==
             async::WaitResult::kTimeout) {
    const coordinator::State& state = coordinator_.state();
    auto sound = state.reachable_servers();
    for (const auto& [replica, failure] : state.failures) sound.erase(replica.first);
    for (const auto& [server, stall] : state.stalls) sound.erase(server);
    auto before = std::exchange(sound_since, {});
    coordinator::ReturnBuckets event;
    for (const auto& [server, registration] : sound) {
      const auto& since =
          *before.try_emplace({server, registration.life.incarnation}, scope_.loop().now()).first;
      sound_since.insert(since);
      if (scope_.loop().now() >= since.second + delay) event.servers.insert(server);
    }
    bool is_due = false;
    state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
      is_due = is_due || coordinator::returns_home(state, place, bucket, event);
    });
    if (is_due) (void)co_await coordinator_.submit(std::move(event));  // The next round retries.
  }
}

void serve_wal_tails(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kUpdateWalTails>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::UpdateWalTailsRequest& request) {
        return services.home([request](Home& home) { return update_at_home(home, request); });
      });
}

}  // namespace strom::server

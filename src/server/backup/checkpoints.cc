#include "server/backup/checkpoints.h"

#include <algorithm>

#include "auth/nodes.h"
#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "metastore/follow.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
using model::Timestamp;

namespace {

constexpr async::Duration kShortestCheckpointGap = std::chrono::seconds(1);
// Limits checkpoints that are brought forward to 200 kB/s.
constexpr async::Duration kCheckpointGapPerByte = std::chrono::microseconds(5);
constexpr async::Duration kCheckpointTimeout = std::chrono::minutes(2);

Error fenced_generation(const std::string& root) {
  return make_error(ErrorCode::kInvalidConfig,
                    "`strom cluster restore` has fenced this cluster's backup in {}, so another cluster owns "
                    "the remote files now; stop this one",
                    root);
}

}  // namespace

Checkpoints::Checkpoints(async::Runtime& runtime, async::EventLoop& loop,
                         coordinator::Coordinator& coordinator, fs::FileSystem& files, std::string root)
    : runtime_(runtime),
      coordinator_(coordinator),
      files_(files),
      root_(std::move(root)),
      mirror_(loop, coordinator),
      wake_(loop),
      turns_(loop),
      scope_(loop) {}

void Checkpoints::start() {
  scope_.spawn(metastore::follow(coordinator_.store(), std::string(auth::kAccessChangesPath), scope_,
                                 [this] { return request(); }));
  scope_.spawn(run());
}

Task<Status> Checkpoints::request() {
  wanted_ = true;
  wake_.notify_all();
  co_return Status();
}

void Checkpoints::on_commit(const std::vector<Operation>& writes, bool urgent) {
  mirror_.apply(writes);
  if (!urgent) return;
  wanted_ = true;
  wake_.notify_all();
}

void Checkpoints::set_uploaded_default(Timestamp time) {
  uploaded_.clear();
  uploaded_default_ = time;
}

Timestamp Checkpoints::uploaded(model::TableId table) const {
  const auto found = uploaded_.find(table);
  return found != uploaded_.end() ? found->second : uploaded_default_.value_or(confirmed_.recovery_point);
}

Task<void> Checkpoints::run() {
  const async::Duration interval = coordinator_.settings().options.get(option::kBackupInterval);
  while (!scope_.stopping()) {
    const Status taken = co_await take();
    const async::Deadline next = scope_.deadline_after(interval);
    const async::Duration gap =
        kShortestCheckpointGap + static_cast<int64_t>(last_bytes_) * kCheckpointGapPerByte;
    co_await async::sleep_for(scope_.loop(), std::min(gap, interval), &scope_.stop_source());
    if (taken.ok() && !wanted_) (void)co_await wake_.wait(next);
  }
}

Task<Status> Checkpoints::take() {
  const auto turn = co_await turns_.next();
  co_return co_await take_in_turn();
}

Task<Result<std::pair<std::string, Timestamp>>> Checkpoints::take_and_spare() {
  const auto turn = co_await turns_.next();
  STROM_CO_TRY(co_await take_in_turn());
  STROM_CHECK(written_.has_value(), "a confirmed checkpoint was not written");
  spared_ = written_;
  co_return std::pair(Directory(files_, scope_.loop(), root_).path_of(*written_), confirmed_.time);
}

Task<Status> Checkpoints::take_in_turn() {
  wanted_ = false;
  Status done = co_await attempt();
  if (!done.ok() && last_attempt_.ok() && !scope_.stopping() && coordinator_.leads())
    log_warn("backup", "checkpoint failed, retrying directory={} reason={}", root_, done.error().message);
  if (done.ok() && !last_attempt_.ok()) log_info("backup", "checkpoints resumed directory={}", root_);
  if (!done.ok()) wake_.notify_all();
  last_attempt_ = done;
  co_return done;
}

// Returns the operation that fences a commit by this coordinator's epoch. The epoch is read last, so the
// progress is not that of a successor.
Task<Result<Operation>> Checkpoints::read_progress() {
  metastore::Metastore& store = coordinator_.store();
  const std::string text =
      STROM_CO_TRY(co_await coordinator::read_node(store, std::string(model::node_paths::kBackupProgress)));
  const std::string path(model::node_paths::kCoordinatorEpoch);
  const auto epoch = STROM_CO_TRY(co_await store.get(path));
  if (!epoch || as_text(epoch->data) != model::encode_coordinator_epoch(coordinator_.state().epoch))
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "another coordinator has a higher epoch");
  has_progress_ = !text.empty();
  if (has_progress_) confirmed_ = STROM_CO_TRY(Progress::parse_json(text));
  co_return Operation::check(path, epoch->version);
}

// Checkpoints of metadata that was rolled back would replace newer ones, and release files that those name.
Status Checkpoints::check_listing(const Directory::Listing& listing) const {
  if (listing.generation > confirmed_.generation) return fenced_generation(root_);
  if (listing.checkpoints.empty()) return {};
  const CheckpointId& newest = listing.checkpoints.back();
  if (newest.generation < confirmed_.generation || newest.number <= confirmed_.number) return {};
  // An unconfirmed checkpoint is found beside the last confirmed one.
  const bool has_confirmed =
      confirmed_.number == 0 ||
      std::ranges::count(listing.checkpoints, confirmed_.number, &CheckpointId::number) > 0;
  if (has_progress_ && newest.number == confirmed_.number + 1 && (has_confirmed || newest == written_))
    return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "{} has checkpoint {}, but the metadata store knows only {}: it was rolled back, or a "
                    "copy of this cluster is running. Stop the servers and run `strom cluster restore`, or "
                    "set strom.backup.dir to an empty directory",
                    root_, newest.number, confirmed_.number);
}

// Upload times are copied first: the manifests that justify them are in the mirror by then.
Task<Result<Buffer>> Checkpoints::capture(Progress& next) {
  Nodes points;
  next.time = Timestamp(runtime_.clock().wall_ms());
  next.recovery_point = uploaded_default_.value_or(confirmed_.recovery_point);
  for (const auto& [id, path] : coordinator_.state().paths) {
    set_counter(points, fmt::format("{}/{}", model::node_paths::kRecoveryPoints, id),
                std::max<int64_t>(uploaded(id).value, 0));
    next.recovery_point = std::min(next.recovery_point, uploaded(id));
  }
  Nodes nodes = STROM_CO_TRY(co_await mirror_.capture());
  nodes.merge(points);
  nodes[std::string(model::node_paths::kBackupProgress)] = next.to_json();
  co_return encode_archive(nodes);
}

Task<Status> Checkpoints::attempt() {
  metastore::Metastore& store = coordinator_.store();
  const Operation own_epoch = STROM_CO_TRY(co_await read_progress());
  const auto confirm = [&](const Progress& progress) {
    return store.commit({own_epoch, Operation::put(std::string(model::node_paths::kBackupProgress),
                                                   coordinator::to_buffer(progress.to_json()))});
  };
  const Directory directory(files_, scope_.loop(), root_, scope_.deadline_after(kCheckpointTimeout));
  const std::string marker =
      STROM_CO_TRY(co_await coordinator::read_node(store, std::string(model::ClusterMarker::kNode)));
  const std::string cluster = STROM_CO_TRY(model::ClusterMarker::parse_json(marker)).id;
  STROM_CO_TRY(co_await directory.claim(cluster));
  const Directory::Listing listing = STROM_CO_TRY(co_await directory.list());
  STROM_CO_TRY(check_listing(listing));
  // A confirmed checkpoint releases the older ones, and the deletions that wait for it.
  const auto permit = STROM_CO_TRY(co_await coordinator_.permit_release(scope_.until_stopped()));
  if (!has_progress_) STROM_CO_TRY(co_await confirm(confirmed_));

  Progress next{.generation = confirmed_.generation, .number = confirmed_.number + 1};
  Buffer archive = STROM_CO_TRY(co_await capture(next));
  last_bytes_ = archive.size();
  written_ = {
      .generation = next.generation, .number = next.number, .epoch = coordinator_.state().epoch.value};
  STROM_CO_TRY(co_await directory.write(*written_, std::move(archive)));
  if (STROM_CO_TRY(co_await directory.is_fenced(next.generation))) co_return fenced_generation(root_);
  if (!STROM_CO_TRY(co_await confirm(next)).committed())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "another coordinator has a higher epoch");
  STROM_CHECK(next.number == confirmed_.number + 1, "checkpoint {} follows {}", next.number,
              confirmed_.number);
  confirmed_ = next;
  log_debug("backup", "confirmed checkpoint number={} bytes={}", next.number, last_bytes_);

  for (const CheckpointId& older : listing.checkpoints) {
    if (older < *written_ && older != spared_)
      (void)co_await directory.remove(permit, older);  // or after the next checkpoint
  }
  co_return Status();
}

}  // namespace strom::server::backup

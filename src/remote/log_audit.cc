// An audit's checks of the manifest and of the bucket's directory.
#include "remote/log_audit.h"

#include <algorithm>

#include "base/logging.h"
#include "model/remote_log_paths.h"
#include "remote/manifest_rebuild.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;

namespace {

constexpr uint64_t kFullCheckScrubBytes = 256 << 20;

Task<Result<std::string>> reachable_directory(LogStore& store, LostManifest lost) {
  std::string directory;
  for (const std::string& candidate : lost.directories) {
    directory = candidate;
    if (!STROM_CO_TRY(co_await store.files().list(store.loop(), directory)).empty()) break;
  }
  STROM_CO_TRY(co_await check_reachable(store, directory));
  co_return directory;
}

}  // namespace

Task<Status> LogAudit::confirm_lost_manifest(Error failure) {
  if (!lost_manifest_) co_return failure;
  STROM_CO_TRY(co_await reachable_directory(*log_.store(), *lost_manifest_));
  co_return Status();
}

Task<Status> LogAudit::check(model::LeaderEpoch epoch, Depth depth) {
  if (std::exchange(epoch_, epoch) != epoch || depth != Depth::kRequested)
    needs_listing_ = needs_rebuild_ = true;
  auto loaded = co_await load();
  if (requested_) defer_request();
  const RemoteLogRef remote = STROM_CO_TRY(std::move(loaded));
  if (remote->committed_path.empty()) co_return Status();
  prune();
  if (!needs_listing_ && !has_damage()) co_return Status();
  const Status done = co_await check_files(*remote);
  if (needs_listing_) co_return done;
  for (uint64_t bytes = 0; depth == Depth::kFull && is_scrubbing() && bytes < kFullCheckScrubBytes;)
    bytes += STROM_CO_TRY(co_await scrub_step());
  co_return done;
}

// While the manifest in memory is a rebuilt one, each check looks for the real one again.
Task<Result<LogAudit::RemoteLogRef>> LogAudit::load() {
  if (log_.last_remote() != nullptr && log_.last_remote()->rebuilt) log_.invalidate();
  auto remote = co_await log_.remote();
  if (!lost_manifest_) co_return remote;
  if (remote.ok() && !needs_rebuild_ &&
      STROM_CO_TRY(co_await list_segments(*log_.store(), (*remote)->directory)) == listed_) {
    co_return remote;
  }
  const Status rebuilt = co_await rebuild(*lost_manifest_);
  if (rebuilt.ok()) co_return co_await log_.remote();
  if (remote.ok()) co_return rebuilt.error();
  co_return reword(remote.error(), "failed to rebuild the manifest: {}; {}", rebuilt.error().message,
                   remote.error().message);
}

Task<Status> LogAudit::rebuild(LostManifest lost) {
  LogStore& store = *log_.store();
  const std::string directory = STROM_CO_TRY(co_await reachable_directory(store, lost));
  RemoteLog rebuilt{.committed_path = lost.node.manifest_path,
                    .directory = directory,
                    .manifest = {.path = log_.path(), .bucket = log_.local().bucket()},
                    .rebuilt = true};
  for (RemoteSegment& segment :
       STROM_CO_TRY(co_await rebuild_segments(store, log_.local(), directory, lost.node))) {
    rebuilt.manifest.append(std::move(segment));
  }
  STROM_CO_TRY(co_await check_reachable(store, directory));
  if (log_.last_remote() == nullptr || !log_.last_remote()->rebuilt) {
    log_warn("remote", "rebuilding a lost remote manifest bucket={} table={} reason={}",
             log_.local().bucket(), log_.path(), lost.reason);
  }
  // The loss is known from the moment at which the manifest is used.
  for (const RemoteSegment& segment : rebuilt.manifest.segments) {
    if (is_placeholder(segment)) record(segment, missing(rebuilt, segment));
  }
  log_.use_rebuilt(std::make_shared<const RemoteLog>(std::move(rebuilt)));
  co_return Status();
}

Task<Result<FilesBySegment>> LogAudit::check_directory(const RemoteLog& remote) {
  LogStore& store = *log_.store();
  bool has_manifest = true;
  if (!remote.rebuilt) {
    const std::string path = fmt::format("{}/{}/{}", remote.directory, model::remote_paths::kManifestDir,
                                         remote.committed_path.substr(remote.committed_path.rfind('/') + 1));
    const auto text = STROM_CO_TRY(co_await store.files().read(store.loop(), path));
    const auto stored = model::RemoteLogManifest::parse_json(text ? as_text(*text) : std::string_view());
    has_manifest = stored.ok() && stored->segments == remote.manifest.segments;
  }
  FilesBySegment listing =
      STROM_CO_TRY(co_await list_bucket_files(store.files(), store.loop(), remote.directory));
  size_t files = 0;
  listed_.clear();
  for (const auto& [name, entries] : listing) {
    files += entries.size();
    if (name != model::remote_paths::kManifestDir) listed_.push_back(name);
  }
  listing_pages_ = files / fs::kListingPageFiles + 1;
  // A mounted directory without files is not in that listing, although it exists.
  const auto has_files = [&](const RemoteSegment& segment) { return listing.contains(segment.id); };
  if (remote.rebuilt || !std::ranges::all_of(served_segments(remote), has_files))
    listed_ = STROM_CO_TRY(co_await list_segments(store, remote.directory));
  std::vector<RemoteSegment> absent;
  for (const RemoteSegment& segment : served_segments(remote)) {
    if (!std::ranges::binary_search(listed_, segment.id)) absent.push_back(segment);
  }
  const auto is_new = [this](const RemoteSegment& segment) { return !damage_.contains(segment.id); };
  if (!has_manifest || std::ranges::any_of(absent, is_new)) STROM_CO_TRY(co_await confirm_damage(remote));
  if (!has_manifest && damaged_manifest_ != remote.committed_path) {
    log_warn("remote", "replacing a lost remote manifest bucket={} table={} manifest={}",
             log_.local().bucket(), log_.path(), remote.committed_path);
  }
  damaged_manifest_ = has_manifest ? "" : remote.committed_path;
  for (const RemoteSegment& segment : absent) record(segment, missing(remote, segment));
  co_return listing;
}

// The next check repeats this one unless it has reached every segment.
Task<Status> LogAudit::check_files(const RemoteLog& remote) {
  needs_listing_ = true;
  FilesBySegment listing = STROM_CO_TRY(co_await check_directory(remote));
  Status done;
  for (const RemoteSegment& segment : served_segments(remote)) {
    if (!std::ranges::binary_search(listed_, segment.id)) continue;
    Concern concern;
    if (auto suspect = suspects_.extract(segment.id)) concern.failed_read = suspect.mapped();
    Status examined = co_await examine_listed(remote, segment, listing[segment.id], concern);
    if (!examined.ok() && fs::is_transient(examined.error())) co_return examined;
    if (done.ok()) done = std::move(examined);
  }
  needs_listing_ = needs_rebuild_ = false;
  co_return done;
}

// Segments before a gap have been given up, or are about to expire.
std::span<const RemoteSegment> LogAudit::served_segments(const RemoteLog& remote) const {
  const std::vector<RemoteSegment>& all = remote.manifest.segments;
  const Offset start = remote.manifest.contiguous_start(log_.local().start_offset());
  return {std::ranges::upper_bound(all, start, {}, &RemoteSegment::logical_end), all.end()};
}

// Files are also absent if the directory is not mounted, or if a later manifest or a drop has removed them.
Task<Status> LogAudit::confirm_damage(const RemoteLog& remote) {
  STROM_CO_TRY(co_await check_reachable(*log_.store(), remote.directory));
  const auto node = STROM_CO_TRY(co_await log_.store()->read_node(log_.local().bucket()));
  if (node && node->manifest_path == remote.committed_path) co_return Status();
  log_.invalidate();
  co_return make_error(ErrorCode::kInvalidUpdateVersion, "the manifest of bucket {} changed during a check",
                       log_.local().bucket());
}

SegmentDamage LogAudit::missing(const RemoteLog& remote, const RemoteSegment& segment) const {
  SegmentDamage damage{.ranges = {{segment.logical_start, segment.logical_end}}};
  if (!is_placeholder(segment)) {
    damage.reason =
        segment_file(remote.directory, segment, model::local_paths::LogFileKind::kLog) + " is missing";
    return damage;
  }
  const bool may_have_expired =
      segment.logical_start == Offset(0) && !start_in_manifest_name(remote.committed_path);
  damage.reason = fmt::format("manifest {} is lost, which pauses uploads, and no segment has these offsets{}",
                              remote.committed_path, may_have_expired ? ", which may have expired" : "");
  return damage;
}

void LogAudit::record(const RemoteSegment& segment, std::optional<SegmentDamage> found) {
  const auto known = damage_.find(segment.id);
  if (!found) {
    if (known == damage_.end()) return;
    log_info("remote", "remote segment is intact again bucket={} segment={}", log_.local().bucket(),
             segment.id);
    damage_.erase(known);
    return;
  }
  if (known == damage_.end() || known->second.ranges != found->ranges) {
    has_news_ = true;
    log_warn("remote", "remote segment is missing or corrupt bucket={} table={} offsets={} reason={}",
             log_.local().bucket(), log_.path(), describe_ranges(found->ranges), found->reason);
  }
  damage_[segment.id] = *std::move(found);
}

void LogAudit::suspect(const RemoteSegment& segment, Offset offset) {
  const auto known = damage_.find(segment.id);
  if (known != damage_.end() && known->second.overlaps({offset, offset + 1})) return;
  suspects_[segment.id] = offset;
  request_check();
}

void LogAudit::request_check() {
  requested_ = true;
  if (log_.store() != nullptr) log_.store()->note_audit_request();
}

bool LogAudit::needs_commit() const {
  const RemoteLogRef& remote = log_.last_remote();
  return remote != nullptr && !remote->committed_path.empty() &&
         (remote->rebuilt || remote->committed_path == damaged_manifest_);
}

std::optional<RemoteLoss> LogAudit::loss() const {
  if (log_.last_remote() == nullptr) return std::nullopt;
  return find_loss(log_.last_remote()->manifest, damage_, log_.local().start_offset());
}

void LogAudit::prune() {
  if (log_.last_remote() == nullptr) return;
  if (damage_.empty() && suspects_.empty() && rewritten_.empty() && without_hints_.empty()) return;
  std::map<std::string_view, OffsetRange> served;
  for (const RemoteSegment& segment : served_segments(*log_.last_remote()))
    served[segment.id] = {segment.logical_start, segment.logical_end};
  std::erase_if(damage_, [&](const auto& entry) {
    const auto found = served.find(entry.first);
    return found == served.end() || !entry.second.overlaps(found->second);
  });
  std::erase_if(suspects_, [&](const auto& entry) { return !served.contains(entry.first); });
  std::erase_if(rewritten_, [&](const auto& entry) { return !served.contains(entry.first); });
  std::erase_if(without_hints_, [&](const std::string& id) { return !served.contains(id); });
}

}  // namespace strom::remote

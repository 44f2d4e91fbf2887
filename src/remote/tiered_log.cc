// Loading the manifest, and retention.
#include "remote/tiered_log.h"

#include <algorithm>

#include "base/contains.h"
#include "base/logging.h"
#include "log/discard.h"
#include "log/writer_snapshot.h"
#include "model/remote_log_paths.h"
#include "remote/log_audit.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/transaction_index.h"
#include "remote/writer_rebuild.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using RemoteLogRef = std::shared_ptr<const RemoteLog>;

TieredLog::TieredLog(async::EventLoop& loop, LogStore* store, model::PhysicalTablePath path, log::Log& local)
    : store_(store),
      path_(std::move(path)),
      local_(local),
      loading_(loop),
      audit_(std::make_unique<LogAudit>(loop, *this)),
      transaction_index_(std::make_unique<TransactionIndex>(loop, *this)) {}

TieredLog::~TieredLog() = default;

bool TieredLog::uploads() const {
  if (store_ == nullptr) return false;
  // A topic that is no longer compacted needs tiering until its remote segments have expired.
  const bool has_remote_topic =
      kind_ == Kind::kTopic && remote_ != nullptr && !remote_->manifest.segments.empty();
  return kind_ == Kind::kCompactedTopic || has_remote_topic ? store_->compacts() : store_->uploads();
}

Offset TieredLog::base_end() const {
  return kind_ != Kind::kTable && remote_ != nullptr ? remote_->manifest.base_end() : Offset(0);
}

std::string TieredLog::directory_in(const std::string& root) const {
  return root + "/" + model::remote_paths::log_bucket_dir(path_, local_.bucket());
}

Task<Result<std::string>> TieredLog::root() {
  const std::string suffix = directory_in("");
  if (remote_ != nullptr && !remote_->committed_path.empty() && remote_->directory.ends_with(suffix))
    co_return remote_->directory.substr(0, remote_->directory.size() - suffix.size());
  std::string root = STROM_CO_TRY(co_await store_->root_of(path_));
  // remote.data.dirs may have changed before the first commit.
  if (remote_ != nullptr && remote_->committed_path.empty() && remote_->directory != directory_in(root))
    invalidate();
  co_return root;
}

void TieredLog::invalidate() {
  ++version_;
  current_ = false;
  verified_end_ = Offset(0);
  node_end_.reset();
}

void TieredLog::adopt(const RemoteLog& previous, RemoteLogRef committed) {
  // The response may be so late that a newer manifest has been loaded.
  if (remote_ == nullptr || remote_->committed_path != previous.committed_path) return invalidate();
  ++version_;
  remote_ = std::move(committed);
  audit_->set_lost_manifest(std::nullopt);
}

void TieredLog::use_rebuilt(RemoteLogRef rebuilt) {
  remote_ = std::move(rebuilt);
  invalidate();  // The node may have changed during the rebuild.
}

Task<Result<RemoteLogRef>> TieredLog::remote() {
  if (current_) co_return remote_;
  const auto turn = co_await loading_.next();
  while (!current_) {
    const uint64_t version = version_;
    auto loaded = co_await load();
    if (version != version_) continue;
    if (!loaded.ok()) {
      const bool corrupt = loaded.code() == ErrorCode::kCorruptRecord;
      co_return make_error(corrupt ? ErrorCode::kCorruptRecord : ErrorCode::kStorage,
                           "failed to load the remote log of bucket {}: {}", local_.bucket(),
                           loaded.error().message);
    }
    remote_ = std::move(*loaded);
    current_ = true;
  }
  co_return remote_;
}

Task<Result<RemoteLogRef>> TieredLog::load() {
  // The leader deletes a manifest once it has committed the next, so a missing one needs a second look.
  std::string missing;
  const std::string root = STROM_CO_TRY(co_await store_->root_of(path_));
  while (true) {
    const auto node = STROM_CO_TRY(co_await store_->read_node(local_.bucket()));
    const bool is_known = node && remote_ != nullptr && remote_->committed_path == node->manifest_path;
    if (!node || (is_known && !remote_->rebuilt)) audit_->set_lost_manifest(std::nullopt);
    if (!node) {
      co_return std::make_shared<const RemoteLog>(
          RemoteLog{"", directory_in(root), {.path = path_, .bucket = local_.bucket()}});
    }
    if (is_known && !remote_->rebuilt) co_return remote_;
    std::vector<std::string> directories = directories_of(*node, root);
    Result<RemoteLogRef> loaded = make_error(
        ErrorCode::kStorage, "manifest {} not found; check that all servers share remote.data.dir", missing);
    if (node->manifest_path != missing) {
      loaded = co_await load_manifest(*node, directories);
      missing = node->manifest_path;
      if (loaded.ok() && *loaded == nullptr) continue;
      if (loaded.code() != ErrorCode::kCorruptRecord) audit_->set_lost_manifest(std::nullopt);
      if (loaded.ok()) audit_->request_check();
      if (loaded.code() != ErrorCode::kCorruptRecord) co_return loaded;
    }
    // If no directory has any files, they were lost from the one that they were committed to.
    directories.push_back(async::parent_path(async::parent_path(node->manifest_path)));
    audit_->set_lost_manifest(LostManifest{*node, std::move(directories), loaded.error().message});
    if (remote_ != nullptr && remote_->committed_path == node->manifest_path) co_return remote_;
    audit_->request_check();
    co_return loaded;
  }
}

// The configured directory comes first: the files may have been moved or copied.
std::vector<std::string> TieredLog::directories_of(const model::RemoteLogNode& node,
                                                   const std::string& root) const {
  std::vector<std::string> directories{directory_in(root)};
  for (const std::string& other :
       {async::parent_path(async::parent_path(node.manifest_path)), directory_in(store_->files().root())}) {
    if (!contains(directories, other)) directories.push_back(other);
  }
  return directories;
}

// Null if there is no such file.
Task<Result<RemoteLogRef>> TieredLog::load_manifest(model::RemoteLogNode node,
                                                    std::vector<std::string> directories) {
  const std::string name = node.manifest_path.substr(node.manifest_path.rfind('/') + 1);
  for (std::string& directory : directories) {
    const std::string path = fmt::format("{}/{}/{}", directory, model::remote_paths::kManifestDir, name);
    const auto text = STROM_CO_TRY(co_await store_->files().read(store_->loop(), path));
    if (!text) continue;
    auto manifest = model::RemoteLogManifest::parse_json(as_text(*text));
    const Status valid = manifest.ok() ? check_against_node(*manifest, node) : Status(manifest.error());
    if (!valid.ok()) co_return in_context(valid.error(), "{}", path);
    if (manifest->bucket != local_.bucket())
      co_return make_error(ErrorCode::kCorruptRecord, "{} belongs to bucket {}", path, manifest->bucket);
    co_return std::make_shared<const RemoteLog>(
        RemoteLog{std::move(node.manifest_path), std::move(directory), std::move(*manifest)});
  }
  co_return RemoteLogRef();
}

Task<Status> TieredLog::verify_copies(Retention retention) {
  const std::vector<log::SegmentInfo> segments = local_.segments();
  const Offset wanted = retention.local_bound(segments, local_.end_offset());
  if (store_ == nullptr || wanted <= std::max(verified_end_, local_.start_offset())) co_return Status();
  const RemoteLogRef committed = STROM_CO_TRY(co_await remote());
  if (committed->rebuilt) co_return Status();
  const uint64_t version = version_;
  for (const log::SegmentInfo& segment : segments) {
    if (segment.active || segment.end_offset > wanted) break;
    if (segment.end_offset <= verified_end_) continue;
    // An expired segment needs no copy, but the ones after it do.
    if (retention.may_drop(segment.end_offset, retention.aged_from(segment))) continue;
    if (committed->manifest.contiguous_start(segment.end_offset) > segment.base_offset) break;
    auto verified = co_await verify_copy(*committed, segment);
    if (version != version_ || !STROM_CO_TRY(std::move(verified))) break;
    verified_end_ = segment.end_offset;
  }
  co_return Status();
}

// Compares the last batch in each remote segment that has a part of it, which shows that this server can read
// the copy and that both are the same log. Returns false if the copy is damaged.
Task<Result<bool>> TieredLog::verify_copy(const RemoteLog& remote, log::SegmentInfo segment) {
  for (Offset from = segment.base_offset; from < segment.end_offset;) {
    const model::RemoteSegment& copy = *remote.manifest.find(from);
    const Offset end = std::min(copy.logical_end, segment.end_offset);
    // Reading all of a small copy proves more than the audit's listing, and costs less.
    BlockCache cache(2 * kRemoteBlockBytes);
    bool is_intact = is_small_object(remote.directory, copy) && !audit_->damage().contains(copy.id);
    if (is_intact) is_intact = STROM_CO_TRY(co_await load_if_intact(*store_, cache, remote.directory, copy));
    if (!is_intact && !STROM_CO_TRY(co_await audit_->confirm_copy(remote, copy, {from, end})))
      co_return false;
    const log::ReadRequest last{.from = end - 1, .upper_bound = Offset(INT64_MAX), .max_bytes = 1};
    SegmentReader reader(store_->loop(), store_->files(), is_intact ? &cache : nullptr, remote.directory,
                         copy);
    const auto theirs = co_await reader.read(last);
    if (!theirs.ok()) co_return read_failed(copy, last.from, theirs.error());
    const auto ours = co_await local_.read(last);
    // A local segment that is unreadable or already deleted has nothing to add to its copy, and a compacted
    // copy has other batches.
    if (ours.ok() && !copy.compacted && !std::ranges::equal(ours->records.view(), theirs->records.view())) {
      co_return make_error(
          ErrorCode::kCorruptRecord,
          "the local and remote logs of bucket {} differ at offset {}; keeping the local segments",
          local_.bucket(), last.from);
    }
    from = end;
  }
  co_return true;
}

Task<Result<size_t>> TieredLog::delete_local_segments(Retention retention) {
  // A mirrored segment expires by its record times alone, however recently it was written.
  if (const Offset end = std::min(retention.mirrored.end, retention.source_start);
      retention.ttl > Millis(0) && end > local_.start_offset()) {
    for (log::SegmentInfo segment : local_.segments()) {
      if (segment.active || segment.end_offset > end) break;
      if (!segment.max_record_time) {
        const auto spans = co_await local_.record_times(segment.base_offset, {});
        if (spans.ok()) segment.max_record_time = log::max_record_time(*spans);
      }
      if (segment.end_offset > retention.released && !retention.is_expired(retention.aged_from(segment)))
        break;
    }
  }
  Offset bound = retention.local_bound(local_.segments(), verified_end_);
  if (kind_ != Kind::kTable && bound > local_.start_offset()) {
    // Only a segment that is about to expire needs its record times. One that cannot be read expires anyway.
    for (const log::SegmentInfo& segment : local_.segments()) {
      if (segment.end_offset > bound || !retention.is_expired(segment.max_timestamp)) break;
      if (!segment.max_record_time) (void)co_await local_.record_times(segment.base_offset, {});
    }
    bound = std::min(bound, retention.local_bound(local_.segments(), verified_end_));
  }
  if (bound <= local_.start_offset()) co_return size_t{0};
  co_return co_await local_.delete_segments_before(bound, [](const log::SegmentInfo&) { return true; });
}

Task<Result<std::optional<Offset>>> TieredLog::remote_end_if_ahead() {
  if (store_ == nullptr) co_return std::optional<Offset>();
  const auto node = STROM_CO_TRY(co_await store_->read_node(local_.bucket()));
  co_return node && node->end > local_.next_offset() ? std::optional(node->end) : std::nullopt;
}

Task<Status> TieredLog::restart_at(Offset remote_end) {
  log_warn("remote",
           "local log ends before the remote log, continuing at the remote end bucket={} local={} remote={}",
           local_.bucket(), local_.end_offset(), remote_end);
  // Without the snapshot, writers only have to start a new sequence, as after any data loss. Source
  // positions are lost permanently, though, so an outage or a denial must not count as a missing snapshot.
  std::string writers;
  const auto committed = co_await remote();
  if (!committed.ok()) STROM_CO_TRY(co_await audit_->confirm_lost_manifest(committed.error()));
  if (const auto* last = committed.ok() ? (*committed)->manifest.find(remote_end - 1) : nullptr) {
    const auto text = co_await read_remote_writers(*store_, (*committed)->directory, *last);
    if (!text.ok() && fs::may_be_intact(text.error())) co_return text.error();
    if (text.ok() && log::parse_writer_snapshot(*text, remote_end).ok()) writers = *text;
  }
  if (writers.empty() && committed.ok() && (*committed)->manifest.copied_end == remote_end &&
      log::parse_writer_snapshot((*committed)->manifest.inline_writers, remote_end).ok())
    writers = (*committed)->manifest.inline_writers;
  // The KV store may have applied local rows that differ from the remote changelog.
  co_return co_await log::discard_and_start_at(
      local_, {remote_end, std::move(writers)},
      {.reason = fmt::format("the log ends before the remote log, and continues at offset {}", remote_end)},
      local_.start_offset() < local_.next_offset() ? log::WithStore::kYes : log::WithStore::kNo);
}

}  // namespace strom::remote

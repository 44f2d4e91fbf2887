#include "log/journal.h"

#include "base/check.h"
#include "base/logging.h"
#include "log/journal_files.h"

namespace strom::log {
namespace {

// Bounds the time of a checkpoint, for which truncations wait.
constexpr size_t kMaxJournaledSegments = 1024;
// Bounds the file descriptors of a checkpoint.
constexpr size_t kSegmentsPerSync = 32;

}  // namespace

// The generation is random so that a client's rows in an old record cannot pose as a current one.
Journal::Journal(Environment environment, std::unique_ptr<async::File> file)
    : environment_(std::move(environment)),
      prefix_(async::join_path(environment_.directory, "")),
      file_(std::move(file)),
      generation_(environment_.runtime.random()) {}

Result<std::shared_ptr<async::File>> Journal::write(const std::vector<Append>& appends) {
  std::lock_guard lock(mutex_);
  if (checkpointing_ || environment_.failure.get()) return std::shared_ptr<async::File>();
  std::vector<JournalEntry> entries;
  entries.reserve(appends.size());
  for (const Append& append : appends) {
    const std::string_view path = *append.segment;
    STROM_CHECK(path.starts_with(prefix_), "{} is not in {}", path, prefix_);
    entries.push_back({path.substr(prefix_.size()), append.position, append.bytes});
  }
  const Buffer record = encode_journal_record(generation_, entries);
  if (end_ + record.size() > environment_.max_bytes || segments_.size() >= kMaxJournaledSegments) {
    if (end_ > 0) start_checkpoint();
    return std::shared_ptr<async::File>();
  }
  // A failed write may still reach the disk, so the appends count as journaled from here on.
  for (const Append& append : appends) {
    segments_.insert(*append.segment);
    logs_.insert(append.log);
  }
  STROM_TRY(file_->write(std::exchange(end_, end_ + record.size()), record));
  return file_;
}

void Journal::release(const void* log, Released released) {
  std::unique_lock lock(mutex_);
  const bool journaled = logs_.contains(log);
  const std::optional<Error> failed = environment_.failure.get();
  // A running checkpoint is always awaited, because it must not outlive the directory.
  if (journaled && (checkpointing_ || !failed)) {
    waiting_.push_back(std::move(released));
    if (!checkpointing_) start_checkpoint();
    return;
  }
  lock.unlock();
  released(journaled ? Status(*failed) : Status());
}

void Journal::wipe(Released wiped) {
  std::unique_lock lock(mutex_);
  if ((end_ == 0 && stale_end_ == 0) || environment_.failure.get()) {
    lock.unlock();
    wiped(Status());
    return;
  }
  wipes_ = true;
  waiting_.push_back(std::move(wiped));
  if (!checkpointing_) start_checkpoint();
}

bool Journal::empty() const {
  std::lock_guard lock(mutex_);
  return end_ == 0;
}

struct Journal::Checkpoint {
  Buffer content;
  std::map<std::string_view, std::vector<JournalEntry>> entries;  // views of `content`
  std::vector<std::string> segments;                              // not fsynced yet
};

// Requires the lock.
void Journal::start_checkpoint() {
  checkpointing_ = true;
  auto checkpoint = std::make_unique<Checkpoint>();
  checkpoint->segments.assign(segments_.begin(), segments_.end());
  environment_.runtime.pool().submit([this, size = end_, checkpoint = std::move(checkpoint)]() mutable {
    checkpoint->content.resize(size);
    if (auto read = file_->read(0, checkpoint->content); !read.ok()) return finish_checkpoint(read.error());
    checkpoint->entries = journal_entries_by_segment(checkpoint->content);
    sync_segments(std::move(checkpoint));
  });
}

// An fsync does not report a failed write that was reported to another descriptor before this one was opened.
// So the checkpoint writes the entries again, through a descriptor of its own.
Result<std::shared_ptr<async::File>> Journal::rewrite(const Checkpoint& checkpoint,
                                                      const std::string& segment) const {
  std::shared_ptr<async::File> file =
      STROM_TRY(environment_.runtime.disk().open(segment, async::OpenMode::kReadWrite));
  const auto found = checkpoint.entries.find(std::string_view(segment).substr(prefix_.size()));
  if (found == checkpoint.entries.end() || STROM_TRY(rewrite_entries(*file, found->second))) return file;
  return make_error(ErrorCode::kLogStorage, "{} is shorter than what was written to it", segment);
}

void Journal::sync_segments(std::unique_ptr<Checkpoint> checkpoint) {
  GroupSync::Files files;
  for (auto& left = checkpoint->segments; !left.empty() && files.size() < kSegmentsPerSync; left.pop_back()) {
    auto file = rewrite(*checkpoint, left.back());
    if (file.ok()) {
      files.push_back(*std::move(file));
    } else if (!was_deleted(left.back())) {
      return finish_checkpoint(file.error());
    }
  }
  if (files.empty()) return finish_checkpoint({});
  environment_.sync.sync(std::move(files), [this, checkpoint = std::move(checkpoint)](Status synced) mutable {
    if (!synced.ok()) return finish_checkpoint(std::move(synced));
    environment_.runtime.pool().submit(
        [this, checkpoint = std::move(checkpoint)]() mutable { sync_segments(std::move(checkpoint)); });
  });
}

// True if retention has deleted the segment, and a power loss cannot bring it back without its journaled
// rows.
bool Journal::was_deleted(const std::string& path) const {
  async::Disk& disk = environment_.runtime.disk();
  return !disk.may_exist(path) && disk.sync_directory(async::parent_path(path)).ok();
}

void Journal::finish_checkpoint(Status synced) {
  // After a failed fsync, a later one may succeed without having written anything.
  if (auto failed = environment_.failure.get()) synced = *failed;
  if (synced.ok()) synced = file_->write(0, Buffer(kJournalHeaderBytes));
  if (synced.ok()) synced = file_->sync();
  uint64_t stale = 0;
  {
    const std::scoped_lock lock(mutex_);
    stale_end_ = std::max(stale_end_, end_);
    if (std::exchange(wipes_, false)) stale = std::exchange(stale_end_, 0);
  }
  // The header is durable first, so that a torn write cannot look like a corrupt record.
  if (synced.ok() && stale > 0) synced = file_->write(0, Buffer(stale));
  if (synced.ok() && stale > 0) synced = file_->sync();
  if (!synced.ok() && environment_.failure.set(synced.error()))
    log_error("log", "data directory is offline reason={}", synced.error().message);
  std::vector<Released> waiting;
  {
    std::lock_guard lock(mutex_);
    waiting.swap(waiting_);
    checkpointing_ = false;
    if (synced.ok()) {
      ++generation_;
      end_ = 0;
      segments_.clear();
      logs_.clear();
    }
  }
  // The journal may be destroyed from here on.
  for (Released& released : waiting) released(synced);
}

}  // namespace strom::log

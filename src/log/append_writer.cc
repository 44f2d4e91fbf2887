#include "log/append_writer.h"

#include <algorithm>
#include <map>

#include "base/check.h"
#include "base/logging.h"
#include "log/journal.h"

namespace strom::log {
namespace {

// What takes about as long to write as to wake the writer.
constexpr size_t kLittle = 32 << 10;
// A segment that gets more in one round is fsynced itself, which is cheaper than writing the bytes twice.
constexpr size_t kMaxJournaledBytes = 32 << 10;

}  // namespace

Status write_index(FileCache& files, const std::string& path, const IndexWrite& write) {
  if (write.bytes.empty()) return {};
  auto file = STROM_TRY(files.open(path));
  return file->write(write.position, write.bytes);
}

AppendWriter::~AppendWriter() {
  worker_.reset();  // its thread may still be at the end of the last round
  STROM_CHECK(queue_.empty() && !scheduled_, "a writer goes away with {} tasks left", queue_.size());
}

void AppendWriter::submit(WriterTask task) {
  async::EventLoop& loop = *task.loop;
  size_t bytes = 0;
  if (auto* append = std::get_if<SegmentAppend>(&task.work)) {
    bytes = append->records.size();
    pending_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  }
  {
    std::lock_guard lock(mutex_);
    queue_.push_back(std::move(task));
    queued_bytes_ += bytes;
    if (scheduled_) return;
    scheduled_ = queued_bytes_ > kLittle;
    if (!scheduled_) {
      // The task's completion comes to the loop behind this, so the writer is still there.
      const auto of_loop = [&](const WriterTask& one) { return one.loop == &loop; };
      if (std::ranges::find_if(queue_, of_loop) == queue_.end() - 1) loop.post([this] { end_turn(); });
      return;
    }
  }
  begin_round();
}

void AppendWriter::end_turn() {
  {
    std::lock_guard lock(mutex_);
    if (scheduled_ || queue_.empty()) return;
    scheduled_ = true;
  }
  begin_round();
}

// Without the lock, which the writer's thread needs first.
void AppendWriter::begin_round() {
  worker_->submit([this] { run_round(); });
}

// The tasks that were waiting when the writer's thread got to them.
class AppendWriter::Round {
 public:
  Round(AppendWriter& writer, std::vector<WriterTask> tasks)
      : writer_(writer), tasks_(std::move(tasks)), results_(tasks_.size()) {}

  // Returns the files that need an fsync.
  GroupSync::Files write() {
    for (std::vector<size_t>& tasks : by_log()) run_log(tasks);
    GroupSync::Files files;
    std::shared_ptr<async::File> journal = write_journal();
    for (auto& [path, segment] : dirty_) {
      if (!journal || !segment.is_small()) files.push_back(std::move(segment.file));
    }
    dirty_.clear();
    if (journal) files.push_back(std::move(journal));
    return files;
  }

  // When an fsync fails, no append of the round counts as written.
  void finish(Status synced) {
    // A checkpoint shares the files, and the system reports a failed write to only one fsync.
    if (auto failed = writer_.failure_.get(); failed && writer_.sync_ != nullptr) synced = *failed;
    if (!latched(synced).ok()) {
      for (size_t i = 0; i < tasks_.size(); ++i) {
        if (append_of(i) != nullptr) results_[i] = synced;
      }
    }
    complete();
  }

 private:
  struct DirtySegment {
    bool is_small() const { return bytes <= kMaxJournaledBytes; }

    std::shared_ptr<async::File> file;
    size_t bytes = 0;
    std::vector<size_t> tasks;
  };

  // Returns the journal's file if it now holds the appends to all small segments, and null otherwise.
  std::shared_ptr<async::File> write_journal() {
    const auto is_small = [](const auto& entry) { return entry.second.is_small(); };
    if (std::ranges::count_if(dirty_, is_small) < 2) return nullptr;
    std::vector<Journal::Append> appends;
    for (const auto& [path, segment] : dirty_) {
      if (!segment.is_small()) continue;
      for (size_t task : segment.tasks)
        appends.push_back(
            {tasks_[task].log, &path, append_of(task)->position, append_of(task)->records.view()});
    }
    auto file = writer_.journal_->write(appends);
    if (file.ok()) return *std::move(file);
    std::ignore = latched(file.error());
    return nullptr;
  }

  // Indexes of the tasks of each log, in order; the logs in the order of their first tasks.
  std::vector<std::vector<size_t>> by_log() const {
    std::vector<std::vector<size_t>> groups;
    std::map<const void*, size_t> group_of;
    for (size_t i = 0; i < tasks_.size(); ++i) {
      auto [entry, added] = group_of.try_emplace(tasks_[i].log, groups.size());
      if (added) groups.emplace_back();
      groups[entry->second].push_back(i);
    }
    return groups;
  }

  void run_log(const std::vector<size_t>& tasks) {
    for (size_t first = 0; first < tasks.size();) {
      size_t end = first + 1;
      if (append_of(tasks[first]) != nullptr) {
        while (end < tasks.size() && continues(tasks[end - 1], tasks[end])) ++end;
      }
      std::span<const size_t> run(tasks.data() + first, end - first);
      Status status = run_together(run);
      for (size_t task : run) results_[task] = status;
      first = end;
    }
  }

  SegmentAppend* append_of(size_t task) { return std::get_if<SegmentAppend>(&tasks_[task].work); }

  bool continues(size_t before, size_t task) {
    const SegmentAppend* one = append_of(before);
    const SegmentAppend* next = append_of(task);
    return next != nullptr && next->segment == one->segment &&
           next->position == one->position + one->records.size();
  }

  Status run_together(std::span<const size_t> tasks) {
    if (auto failed = writer_.failure_.get()) return *failed;
    SegmentAppend* first = append_of(tasks.front());
    Status status = first == nullptr ? std::get<WriterJob>(tasks_[tasks.front()].work)() : append(tasks);
    return latched(std::move(status));
  }

  Status append(std::span<const size_t> tasks) {
    const SegmentAppend& first = *append_of(tasks.front());
    std::vector<ByteView> parts;
    for (size_t task : tasks) parts.push_back(append_of(task)->records.view());
    auto file = STROM_TRY(writer_.files_.open(first.segment->log));
    STROM_TRY(file->write(first.position, parts));
    if (writer_.sync_ != nullptr) {
      DirtySegment& dirty = dirty_[first.segment->log];
      dirty.file = std::move(file);
      dirty.tasks.insert(dirty.tasks.end(), tasks.begin(), tasks.end());
      for (ByteView part : parts) dirty.bytes += part.size();
    }
    for (size_t task : tasks) {
      const SegmentAppend& one = *append_of(task);
      STROM_TRY(write_index(writer_.files_, one.segment->offset_index, one.offset_index));
      STROM_TRY(write_index(writer_.files_, one.segment->time_index, one.time_index));
      if (!one.record_times.empty())
        append_record_times(writer_.files_, one.segment->record_times, one.record_times);
    }
    return {};
  }

  // After a failure nobody knows what is on the disk: it is final (INV-1, INV-8).
  Status latched(Status status) {
    if (!status.ok() && writer_.failure_.set(status.error())) {
      log_error("log", "data directory is offline reason={}", status.error().message);
    }
    return status;
  }

  void complete() {
    struct Done {
      std::move_only_function<void(const Status&)> call;
      Status status;
    };
    // In the order of the tasks, not of addresses: the simulator repeats a run.
    std::vector<std::pair<async::EventLoop*, std::vector<Done>>> by_loop;
    bool has_appends = false;
    for (size_t i = 0; i < tasks_.size(); ++i) {
      if (const SegmentAppend* append = append_of(i)) {
        writer_.pending_bytes_.fetch_sub(append->records.size(), std::memory_order_relaxed);
        has_appends = true;
      }
      async::EventLoop* loop = tasks_[i].loop;
      auto found = std::ranges::find(by_loop, loop, [](const auto& entry) { return entry.first; });
      if (found == by_loop.end()) {
        found = by_loop.insert(found, {loop, std::vector<Done>()});
        found->second.reserve(tasks_.size() - i);
      }
      found->second.push_back({std::move(tasks_[i].done), std::move(results_[i])});
    }
    if (has_appends) writer_.completed_rounds_.fetch_add(1, std::memory_order_relaxed);
    tasks_.clear();
    for (auto& [loop, done] : by_loop) {
      loop->post([done = std::move(done)]() mutable {
        for (Done& one : done) one.call(one.status);
      });
    }
  }

  AppendWriter& writer_;
  std::vector<WriterTask> tasks_;
  std::vector<Status> results_;
  std::map<std::string, DirtySegment> dirty_;
};

void AppendWriter::run_round() {
  std::vector<WriterTask> tasks;
  {
    std::lock_guard lock(mutex_);
    tasks.swap(queue_);
    queue_.reserve(tasks.size());  // as many may come again
    queued_bytes_ = 0;
  }
  if (journal_ != nullptr) release_from_journal(tasks);
  Round round(*this, std::move(tasks));
  GroupSync::Files dirty = round.write();
  if (dirty.empty()) {
    round.finish({});
    return end_round();
  }
  sync_->sync(std::move(dirty), [this, round = std::move(round)](const Status& synced) mutable {
    round.finish(synced);
    end_round();
  });
}

// Takes these tasks out of the round, so that the other logs do not wait for a checkpoint.
void AppendWriter::release_from_journal(std::vector<WriterTask>& tasks) {
  const auto is_release = [](const WriterTask& task) {
    return std::holds_alternative<JournalRelease>(task.work);
  };
  for (WriterTask& task : tasks) {
    if (!is_release(task)) continue;
    journal_->release(task.log,
                      [loop = task.loop, done = std::move(task.done)](const Status& status) mutable {
                        loop->post([done = std::move(done), status]() mutable { done(status); });
                      });
  }
  std::erase_if(tasks, is_release);
}

void AppendWriter::end_round() {
  {
    std::lock_guard lock(mutex_);
    scheduled_ = !queue_.empty();
    if (!scheduled_) return;
  }
  begin_round();
}

}  // namespace strom::log

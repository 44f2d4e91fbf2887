#include "kv/rocks_marks.h"

#include <algorithm>
#include <utility>

#include "base/logging.h"

namespace strom::kv {

Status FlushMarks::broken() const {
  std::lock_guard lock(mutex_);
  return broken_;
}

void FlushMarks::fail(Error error) {
  std::lock_guard lock(mutex_);
  if (!broken_.ok()) return;
  log_error("kv", "KV store is read-only until reopened reason={}", error.message);
  broken_ = std::move(error);
}

Status FlushMarks::write_may_hold(model::Offset end) {
  std::lock_guard lock(file_mutex_);
  if (end <= on_disk_.may_hold) return broken();
  FileMarks marks = on_disk_;
  marks.may_hold = end;
  return write(marks);
}

Status FlushMarks::write_holds(const StateMark& mark, std::optional<ManifestPrefix> manifest) {
  std::lock_guard lock(file_mutex_);
  const FileMarks marks{.holds = mark,
                        .may_hold = std::max(on_disk_.may_hold, mark.applied),
                        .last_file = last_file_,
                        .manifest = manifest.value_or(on_disk_.manifest)};
  return marks == on_disk_ ? broken() : write(marks);
}

StateMark FlushMarks::holds() const {
  std::lock_guard lock(file_mutex_);
  return on_disk_.holds;
}

Status FlushMarks::write(const FileMarks& marks) {
  if (damaged_) return broken();
  on_disk_ = marks;
  if (Status written = directory_.mark().write(marks); !written.ok()) {
    directory_.distrust(written.error().message);
    damaged_ = true;
    fail(store_error(directory_.path(), written.error()));
  }
  return broken();
}

Error FlushMarks::damaged(const rocksdb::Status& status) {
  Error error = make_error(ErrorCode::kKvStorage, "the KV store in {} is corrupt: {}", directory_.path(),
                           status.ToString());
  {
    std::lock_guard lock(file_mutex_);
    if (!std::exchange(damaged_, true)) directory_.distrust(status.ToString());
  }
  fail(error);
  std::lock_guard lock(mutex_);
  if (!std::exchange(corruption_, error) && on_corruption_) on_corruption_(error);
  return error;
}

void FlushMarks::on_corruption(std::function<void(const Error&)> handler) {
  std::lock_guard lock(mutex_);
  on_corruption_ = std::move(handler);
  if (corruption_) on_corruption_(*corruption_);
}

void FlushMarks::OnExternalFileIngested(rocksdb::DB*, const rocksdb::ExternalFileIngestionInfo& info) {
  const std::string& path = info.internal_file_path;
  std::lock_guard lock(file_mutex_);
  last_file_ = std::strtoull(path.c_str() + path.rfind('/') + 1, nullptr, 10);
}

// The files that are merged go when no scan reads them any more. Where all their rows were removed, no newer
// file tells that the list has seen the last one.
void FlushMarks::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  if (!info.status.ok() || !info.output_files.empty()) return;
  std::lock_guard lock(file_mutex_);
  const auto is_last = [&](const auto& file) { return file.file_number == last_file_; };
  if (std::ranges::none_of(info.input_file_infos, is_last)) return;
  last_file_ = 0;
  FileMarks marks = on_disk_;
  marks.last_file = 0;
  (void)write(marks).ok();  // a store that fails has remembered why
}

void FlushMarks::OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* status) {
  if (status->IsCorruption()) {
    damaged(*status);
  } else {
    fail(make_error(ErrorCode::kKvStorage, "failed to write the KV store in {}: {}", directory_.path(),
                    status->ToString()));
  }
}

void FlushMarks::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* recover) {
  *recover = false;
}

}  // namespace strom::kv

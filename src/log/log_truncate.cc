#include <algorithm>

#include "log/log_internal.h"
#include "model/local_paths.h"

namespace strom::log {

using model::Offset;
namespace paths = model::local_paths;

namespace {

Status remove_files(FileCache& files, const std::vector<std::string>& names, const std::string& aside = "") {
  for (const std::string& path : names) {
    files.forget(path);
    const bool is_kept = !aside.empty() && path.ends_with(paths::kLogSuffix);
    STROM_TRY(is_kept ? move_segment(files.disk(), path, aside) : files.disk().remove(path));
  }
  return {};
}

// Takes segments out of the log at once, durably, and deletes them after that.
Status delete_files(FileCache& files, const std::string& directory, const std::vector<std::string>& names) {
  std::vector<std::string> renamed;
  for (const std::string& path : names) {
    if (!files.disk().may_exist(path)) continue;
    files.forget(path);
    renamed.push_back(path + std::string(paths::kDeletedSuffix));
    STROM_TRY(files.disk().rename(path, renamed.back()));
  }
  STROM_TRY(files.disk().sync_directory(directory));
  return remove_files(files, renamed);
}

// All files of a log, the newest segments first: what is left after a crash is a log without a hole.
Result<std::vector<std::string>> files_newest_first(async::Disk& disk, const std::string& directory) {
  std::vector<std::pair<Offset, std::string>> found;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    auto file = paths::parse_log_file(entry.name);
    if (file) found.emplace_back(file->offset, async::join_path(directory, entry.name));
  }
  std::ranges::sort(found, std::greater());
  std::vector<std::string> names;
  for (auto& [offset, path] : found) names.push_back(std::move(path));
  return names;
}

// Finds the batch that contains `offset`. A copy that fails here, as on a full disk, leaves the log usable.
Result<BatchPosition> locate_cut(FileCache& files, const SegmentView& view, Offset offset,
                                 const std::string& aside) {
  SegmentIo io(files, SegmentIo::Mode::kBlocking);
  const BatchPosition cut = STROM_TRY(locate(io, view, offset));
  if (!aside.empty())
    STROM_TRY(copy_segment_tail(files.disk(), view.paths->log, cut.position,
                                segment_paths(aside, cut.offset)->log));
  return cut;
}

Status cut_segment(FileCache& files, const std::string& path, uint64_t position) {
  STROM_TRY(files.disk().sync_directory(async::parent_path(path)));
  auto file = STROM_TRY(files.open(path));
  STROM_TRY(file->truncate(position));
  return file->sync();
}

}  // namespace

async::Task<Status> Log::truncate_to(Offset offset, std::string aside) {
  Operation operation(*this);
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  exclusive_ = true;
  co_await drain();
  STROM_CO_TRY(usable());
  if (offset >= end_) co_return Status();
  offset = std::max(offset, start_offset());

  const size_t index = index_of(offset);
  FileCache& files = directory_.files();
  auto find = [&files, view = segments_[index]->view(end_of(index), true), offset, aside] {
    return locate_cut(files, view, offset, aside);
  };
  const BatchPosition cut =
      STROM_CO_TRY(co_await async::run_on(directory_.runtime().pool(), loop_, std::move(find)));
  revoke_ranges_after(cut.offset);
  std::vector<std::string> doomed;
  for (size_t i = segments_.size(); i-- > index + 1;) {
    for (std::string& path : all_of(*segments_[i]->paths())) doomed.push_back(std::move(path));
    doomed.push_back(segments_[i]->paths()->record_times);
  }
  auto change = [&files, doomed = std::move(doomed), cut, aside,
                 path = segments_[index]->paths()->log]() -> Status {
    STROM_TRY(remove_files(files, doomed, aside));
    return cut_segment(files, path, cut.position);
  };
  co_return co_await change_files(std::min(recovery_point(), cut.offset), std::move(change));
}

async::Task<Status> Log::truncate_fully_and_start_at(Offset offset, std::string writers, std::string aside) {
  Operation operation(*this);
  if (!writers.empty()) STROM_CO_TRY(parse_writer_snapshot(writers, offset));
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  exclusive_ = true;
  co_await drain();
  STROM_CO_TRY(usable());
  FileCache& files = directory_.files();
  auto change = [&files, aside, directory = spec_.path, first = segment_paths(spec_.path, offset),
                 snapshot = snapshot_path(spec_.path, offset), writers = std::move(writers)]() -> Status {
    auto doomed = STROM_TRY(files_newest_first(files.disk(), directory));
    STROM_TRY(remove_files(files, doomed, aside));
    // Nothing of the old log may come back beside the new one.
    STROM_TRY(files.disk().sync_directory(directory));
    if (!writers.empty()) STROM_TRY(files.disk().replace_file(snapshot, as_bytes(writers)));
    return create_segment(files, *first);
  };
  // Between the two steps there is nothing, and that is no damage.
  co_return co_await change_files(Offset(0), std::move(change));
}

async::Task<Status> Log::reload_writers(WriterSnapshot at_start) {
  Operation operation(*this);
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  exclusive_ = true;
  co_await drain();
  STROM_CO_TRY(usable());
  if (at_start.offset != start_offset()) {
    co_return make_error(ErrorCode::kInvalidUpdateVersion, "the log of bucket {} starts at {}, not at {}",
                         spec_.bucket, start_offset(), at_start.offset);
  }
  auto change = [&files = directory_.files(), directory = spec_.path,
                 snapshot = std::move(at_start)]() -> Status {
    std::vector<std::string> doomed = STROM_TRY(files_newest_first(files.disk(), directory));
    std::erase_if(doomed,
                  [](const std::string& path) { return !path.ends_with(paths::kWriterSnapshotSuffix); });
    STROM_TRY(remove_files(files, doomed));
    return files.disk().replace_file(snapshot_path(directory, snapshot.offset), as_bytes(snapshot.json));
  };
  co_return co_await change_files(recovery_point(), std::move(change));
}

async::Task<void> Log::wait_for_truncation() {
  while (exclusive_ && !closing_) co_await changed_.wait(async::Deadline{});
}

// Changes files below the end and loads the log again. Appends are held off.
async::Task<Status> Log::change_files(Offset recovery_point, WriterJob change) {
  unchanged_ = false;
  ++generation_;  // what reads find from here on is not what they looked for
  known_positions_.clear();
  directory_.recovery_points().set(spec_.bucket, recovery_point);
  // Before the change, on disk: what is appended after it may be torn, and must be checked then.
  STROM_CO_TRY(co_await directory_.checkpoint_recovery_points(loop_));
  STROM_CO_TRY(co_await leave_journal());
  WriterCall call(*this);
  call.submit({.work = std::move(change)});
  STROM_CO_TRY(co_await call);
  LoadRequest request = load_request();
  request.recovery_point = recovery_point;
  FileCache& files = directory_.files();
  auto load = [&files, request = std::move(request)] { return load_log(files, request); };
  auto loaded = co_await async::run_on(directory_.runtime().pool(), loop_, std::move(load));
  if (!loaded.ok()) {
    fail(loaded.error());
    co_return std::move(loaded).error();
  }
  take(*std::move(loaded));
  appended_.notify_all();
  co_return Status();
}

async::Task<Result<size_t>> Log::delete_segments_before(Offset bound,
                                                        std::function<bool(const SegmentInfo&)> may_delete) {
  Operation operation(*this);
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  STROM_CO_TRY(co_await wait_for_rolls());
  // Only the snapshot at the new start will have the source positions and open transactions of the deleted
  // segments.
  if ((!sources().empty() || transactions().is_used()) && !due_snapshots_.empty()) {
    STROM_CO_TRY(co_await sync_written(false));
    if (!due_snapshots_.empty()) bound = std::min(bound, due_snapshots_.front().offset - 1);
  }
  const std::vector<SegmentInfo> infos = segments();
  std::vector<std::string> doomed;
  size_t count = 0;
  while (count + 1 < infos.size() && infos[count].end_offset <= bound && may_delete(infos[count])) {
    for (std::string& path : all_of(*segments_[count]->paths())) doomed.push_back(std::move(path));
    doomed.push_back(segments_[count]->paths()->record_times);
    doomed.push_back(snapshot_path(spec_.path, infos[count].base_offset));
    ++count;
  }
  if (count == 0) co_return size_t{0};
  // From here on the start is behind them; who reads them still has them open.
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<ptrdiff_t>(count));
  unchanged_ = false;
  FileCache& files = directory_.files();
  auto work = [&files, directory = spec_.path, doomed = std::move(doomed)] {
    return delete_files(files, directory, doomed);
  };
  Status status = co_await async::run_on(directory_.runtime().pool(), loop_, std::move(work));
  if (!status.ok()) {
    directory_.take_offline(status.error());
    fail(status.error());
    co_return status.error();
  }
  co_return count;
}

}  // namespace strom::log

#include "backup_copy/run.h"

#include <algorithm>

#include "async/join.h"
#include "fs/uri.h"

namespace strom::backup_copy {

using async::Task;
using model::Timestamp;

namespace {

constexpr size_t kConcurrentRequests = 16;
// A kill wastes a twentieth of the time so far, within these bounds.
constexpr async::Duration kShortestJournalPause = std::chrono::milliseconds(500);
constexpr async::Duration kLongestJournalPause = std::chrono::minutes(1);

std::string identity_of(const File& file) {
  return fmt::format("{} {} {}", file.content.size, file.version, file.path);
}

Status first_failure(std::vector<Status> outcomes) {
  for (Status& outcome : outcomes) STROM_TRY(std::move(outcome));
  return {};
}

}  // namespace

Task<Status> write_note(const Vault& vault, async::EventLoop& loop, const std::string& path,
                        std::vector<File> files) {
  Checkpoint note;
  note.time = note.recovery_point = Timestamp(0);
  note.files = std::move(files);
  return vault.files().write(loop, async::join_path(vault.root(), path), note.encode());
}

void Run::remember(const Checkpoint& source) {
  for (const File* file : source.all_files())
    stored_[identity_of(*file)] = {file->object, file->content.crc32c};
}

// A corrupt note only costs the transfer of its files.
Task<Status> Run::read_note(std::string path, bool lists_damage) {
  const auto bytes = STROM_CO_TRY(co_await vault_.files().read(loop_, path));
  notes_.push_back(path);
  if (!bytes) co_return Status();
  const auto note = Checkpoint::parse(*bytes);
  if (!note.ok()) co_return Status();
  // A run that has committed since the note was written may be deleting its objects.
  if (!lists_damage && path.ends_with(journal_suffix_)) remember(*note);
  for (const File& file : note->files) {
    if (lists_damage) damaged_.insert(file.object);
  }
  co_return Status();
}

Task<Status> Run::open() {
  fs::FileSystem& files = vault_.files();
  checkpoints_ = STROM_CO_TRY(co_await vault_.list(loop_));
  journal_suffix_ = fmt::format("-after-{}", checkpoints_.empty() ? 0 : checkpoints_.back().value);
  for (const Timestamp time : std::vector(checkpoints_.rbegin(), checkpoints_.rend())) {
    const auto newest = co_await vault_.read(loop_, time);
    if (newest.code() == ErrorCode::kCorruptRecord) continue;
    if (!newest.ok()) co_return newest.error();
    remember(*newest);
    break;
  }
  for (const std::string_view name : {kJournalDir, kDamagedDir}) {
    const std::string directory = async::join_path(vault_.root(), name);
    auto notes = STROM_CO_TRY(co_await files.list_tree(loop_, directory));
    const auto read = [&](const fs::FileEntry& note) {
      return read_note(async::join_path(directory, note.name), name == kDamagedDir);
    };
    STROM_CO_TRY(first_failure(co_await async::for_each(loop_, std::move(notes), kConcurrentRequests, read)));
  }
  for (const auto& entry :
       STROM_CO_TRY(co_await files.list_tree(loop_, async::join_path(vault_.root(), "files"))))
    objects_.emplace("files/" + entry.name, entry.size);
  co_return Status();
}

// Takes note of the moves that have ended since the last call.
Task<Status> Run::write_journal(const std::vector<File*>& files, const std::vector<Move>& moves) {
  std::vector<File> ended;
  for (size_t i = 0; i < moves.size(); ++i) {
    File& file = *files[i];
    if (!moves[i].is_done || (objects_.contains(file.object) && !damaged_.contains(file.object))) continue;
    file.content.crc32c = moves[i].crc32c.value_or(0);
    stored_[identity_of(file)] = {file.object, file.content.crc32c};
    objects_[file.object] = file.content.size;
    damaged_.erase(file.object);
    ended.push_back(file);
  }
  if (ended.empty()) co_return Status();
  const std::string name = fmt::format("{}/{}-{}{}", kJournalDir, id_, next_number_++, journal_suffix_);
  notes_.push_back(async::join_path(vault_.root(), name));
  co_return co_await write_note(vault_, loop_, name, std::move(ended));
}

Task<void> Run::keep_journal(const std::vector<File*>& files, const std::vector<Move>& moves,
                             async::TaskScope& scope) {
  const async::Instant began = loop_.now();
  const auto pause = [&] {
    return std::clamp<async::Duration>((loop_.now() - began) / 20, kShortestJournalPause,
                                       kLongestJournalPause);
  };
  // The transfer reports a store that fails.
  while (co_await async::sleep_for(loop_, pause(), &scope.stop_source()) == async::WaitResult::kTimeout)
    (void)co_await write_journal(files, moves);
}

Task<Status> Run::store(std::vector<File*> files, Reader from, Progress& progress,
                        std::function<void()> on_progress) {
  std::vector<File*> moved;
  std::vector<Move> moves;
  for (File* file : files) {
    if (const auto known = stored_.find(identity_of(*file)); known == stored_.end()) {
      file->object = fmt::format("files/{}/{}", id_, next_number_++);
    } else {
      // A lost object is written again under its name, which repairs the older checkpoints too.
      file->object = known->second.object;
      file->content.crc32c = known->second.crc32c;
      const auto listed = objects_.find(file->object);
      if (listed != objects_.end() && listed->second != file->content.size) damaged_.insert(file->object);
      if (listed != objects_.end() && !damaged_.contains(file->object)) continue;
    }
    const uint32_t checksum = file->content.crc32c;
    moves.push_back({file->path, vault_.path_of(*file), file->content.size,
                     checksum != 0 ? std::optional(checksum) : std::nullopt});
    moved.push_back(file);
  }
  async::TaskScope scope(loop_);
  scope.spawn(keep_journal(moved, moves, scope));
  const auto report = [&] {
    on_progress();
    return check_();
  };
  const Status transferred = co_await transfer(
      loop_, moves, progress, {.from = std::move(from), .to = &vault_.files(), .on_progress = report});
  co_await scope.stop();
  const Status noted = co_await write_journal(moved, moves);
  co_return transferred.ok() ? noted : transferred;
}

Task<Status> Run::check_unrivalled(std::optional<Timestamp> own) {
  for (const Timestamp time : STROM_CO_TRY(co_await vault_.list(loop_))) {
    if (time == own || std::ranges::binary_search(checkpoints_, time)) continue;
    if (own) STROM_CO_TRY(co_await vault_.files().remove(loop_, vault_.path_of(*own)));
    co_return make_error(ErrorCode::kInvalidConfig,
                         "another cluster has added {} during this copy; give each cluster its own directory",
                         vault_.path_of(time));
  }
  co_return Status();
}

// Each run looks for others after its write, so one whose files another may delete withdraws its checkpoint.
Task<Status> Run::commit(Checkpoint& checkpoint) {
  for (const File* file : checkpoint.all_files()) {
    STROM_CHECK(objects_.contains(file->object) && !damaged_.contains(file->object), "{} was not stored",
                file->path);
  }
  if (!checkpoints_.empty())
    checkpoint.time = std::max(checkpoint.time, Timestamp(checkpoints_.back().value + 1));
  stored_ = {};
  STROM_CO_TRY(check_());
  STROM_CO_TRY(co_await check_unrivalled(std::nullopt));
  STROM_CO_TRY(co_await vault_.write(loop_, checkpoint));
  co_return co_await check_unrivalled(checkpoint.time);
}

void Run::spare(const Checkpoint& checkpoint) {
  for (const File* file : checkpoint.all_files()) {
    if (objects_.erase(file->object) > 0) used_directories_.insert(async::parent_path(file->object));
  }
}

Task<Status> Run::remove_file(std::string path) {
  STROM_CO_TRY(check_());
  co_return co_await vault_.files().remove(loop_, std::move(path));
}

Task<Status> Run::remove_files(std::vector<std::string> paths) {
  const auto remove = [this](std::string path) { return remove_file(std::move(path)); };
  co_return first_failure(co_await async::for_each(loop_, std::move(paths), kConcurrentRequests, remove));
}

// It deletes only what it has listed or written under the hold, so a run that has lost the hold unnoticed
// cannot touch the new objects of its successor.
Task<Result<Expired>> Run::expire(const Checkpoint& committed, Millis keep) {
  STROM_CO_TRY(co_await remove_files(std::move(notes_)));
  Expired expired;
  std::vector<Timestamp> kept;
  // The age counts from the recovery point, because one misnamed file can raise the time by years.
  for (const Timestamp time : checkpoints_) {
    if (keep.count() > 0 && committed.recovery_point.value - time.value <= keep.count()) {
      kept.push_back(time);
      continue;
    }
    // Earlier releases let a restored copy write into the directory of its original.
    const auto old = co_await vault_.read(loop_, time);
    if (!old.ok() && old.code() != ErrorCode::kCorruptRecord) co_return old.error();
    if (old.ok() && !Identity(committed).owns(Identity(*old))) {
      warnings_.push_back(
          fmt::format("{} belongs to {}, and does not expire; delete it once it is no longer needed",
                      vault_.path_of(time), Identity(committed).describe(Identity(*old))));
      spare(*old);
      continue;
    }
    STROM_CO_TRY(co_await remove_file(vault_.path_of(time)));
    ++expired.checkpoints;
  }
  spare(committed);
  for (; !kept.empty() && !objects_.empty(); kept.pop_back()) {
    const auto older = co_await vault_.read(loop_, kept.back());
    if (older.code() == ErrorCode::kCorruptRecord) {
      warnings_.push_back(fmt::format("{}; no file is deleted until it has expired", older.error().message));
      co_return expired;
    }
    if (!older.ok()) co_return older.error();
    spare(*older);
  }
  std::vector<std::string> unused;
  std::set<std::string> emptied;
  for (const auto& [object, size] : objects_) {
    unused.push_back(async::join_path(vault_.root(), object));
    if (!used_directories_.contains(async::parent_path(object))) emptied.insert(async::parent_path(object));
  }
  expired.files = unused.size();
  STROM_CO_TRY(co_await remove_files(std::move(unused)));
  emptied.erase("files");
  for (const std::string& directory : emptied) {
    if (!fs::local_path(vault_.root()).ok()) break;
    STROM_CO_TRY(co_await vault_.files().remove_all(loop_, async::join_path(vault_.root(), directory)));
  }
  co_return expired;
}

}  // namespace strom::backup_copy

#include "iceberg/bucket_deletes.h"

#include <algorithm>

#include "base/bit_words.h"

namespace strom::iceberg {

namespace {

// The rounds' deletes are folded into those of their data files once they reach this share of them.
constexpr int64_t kFoldedShare = 4;
// Folding uploads a file per data file, so each must gain this many rows on average, unless they are few.
constexpr int64_t kMinFoldedRows = 1024;
constexpr size_t kFewDataFiles = 2;
constexpr size_t kMaxPuffinRows = size_t{1} << 28;

void merge_positions(std::vector<uint32_t>& into, std::span<const uint32_t> more) {
  std::vector<uint32_t> merged(into.size() + more.size());
  std::ranges::merge(into, more, merged.begin());
  into = std::move(merged);
}

// Another engine may have removed a data file, or added it again after its deletes.
std::set<std::string_view> files_covered_by(const ContentFile& deletes, const BucketFiles& files) {
  std::set<std::string_view> paths;
  for (const FilePtr& file : files.data) {
    if (file->sequence <= deletes.sequence) paths.insert(file->path);
  }
  return paths;
}

}  // namespace

Status BucketDeletes::count() {
  for (const FilePtr& deletes : files_.shared_deletes) {
    const auto positions = STROM_TRY(reader_.round_deletes(*deletes));
    const auto covered = files_covered_by(*deletes, files_);
    for (const auto& [path, own] : *positions) {
      if (covered.contains(path)) files_.other_deletes[path] += std::ssize(own);
      has_forgotten_ = has_forgotten_ || !covered.contains(path);
    }
  }
  return {};
}

Result<DeletedRows> BucketDeletes::of(const ContentFile& file) {
  DeletedRows deleted = STROM_TRY(reader_.deleted_rows(file, files_));
  if (const auto own = unwritten_.find(file.path); own != unwritten_.end()) set_bits(deleted, own->second);
  return deleted;
}

void BucketDeletes::add(const ContentFile& file, std::span<const uint32_t> positions) {
  merge_positions(unwritten_[file.path], positions);
  unwritten_rows_ += positions.size();
  files_.other_deletes[file.path] += std::ssize(positions);
}

void BucketDeletes::attach(FilePtr deletes, DeletedRows rows) {
  const std::string path = *deletes->referenced_file;
  reader_.remember(*deletes, std::move(rows));
  files_.position_deletes.erase(path);
  files_.position_deletes.emplace(path, std::move(deletes));
  files_.other_deletes.erase(path);
  unwritten_.erase(path);
}

Status BucketDeletes::write_vectors(std::vector<std::pair<const ContentFile*, DeletedRows>> files) {
  if (files.empty()) return {};
  PuffinWriter vectors;
  for (const auto& [file, deleted] : files) STROM_TRY(vectors.add(*file, deleted));
  const std::vector<FilePtr> written = STROM_TRY(writer_.finish_vectors(vectors));
  for (size_t i = 0; i < files.size(); ++i) attach(written[i], std::move(files[i].second));
  return {};
}

Status BucketDeletes::set(const ContentFile& file, DeletedRows deleted) {
  if (layout_.format_version >= 3) return write_vectors({{&file, std::move(deleted)}});
  FilePtr written = STROM_TRY(writer_.write_deletes(file, deleted));
  attach(std::move(written), std::move(deleted));
  return {};
}

void BucketDeletes::forget(const ContentFile& file) {
  files_.position_deletes.erase(file.path);
  unwritten_.erase(file.path);
  has_forgotten_ = files_.other_deletes.erase(file.path) > 0 || has_forgotten_;
}

void BucketDeletes::forget_all() { unwritten_.clear(); }

Status BucketDeletes::write_own_deletes(const std::set<std::string>& paths) {
  std::vector<std::pair<const ContentFile*, DeletedRows>> vectors;
  size_t rows = 0;
  for (const FilePtr& file : files_.data) {
    if (!paths.contains(file->path)) continue;
    DeletedRows deleted = STROM_TRY(of(*file));
    if (layout_.format_version == 2) {
      STROM_TRY(set(*file, std::move(deleted)));
      continue;
    }
    rows += vectors.emplace_back(file.get(), std::move(deleted)).second.size();
    if (rows < kMaxPuffinRows) continue;
    STROM_TRY(write_vectors(std::exchange(vectors, {})));
    rows = 0;
  }
  files_.shared_deletes.clear();
  return write_vectors(std::move(vectors));
}

// Replaces the rounds' files from `first` on with one, which also has the unwritten deletes.
Status BucketDeletes::merge_rounds(size_t first) {
  const auto merged = std::make_shared<Positions>(std::exchange(unwritten_, {}));
  for (const FilePtr& deletes : std::span(files_.shared_deletes).subspan(first)) {
    const auto positions = STROM_TRY(reader_.round_deletes(*deletes));
    const auto covered = files_covered_by(*deletes, files_);
    for (const auto& [path, own] : *positions) {
      if (files_.other_deletes.contains(path) && covered.contains(path))
        merge_positions((*merged)[path], own);
    }
  }
  files_.shared_deletes.resize(first);
  if (merged->empty()) return {};
  files_.shared_deletes.push_back(STROM_TRY(writer_.write_round_deletes(*merged)));
  reader_.remember(*files_.shared_deletes.back(), merged);
  return {};
}

Status BucketDeletes::flush() {
  const bool has_forgotten = std::exchange(has_forgotten_, false);
  unwritten_rows_ = 0;
  if (unwritten_.empty() && !has_forgotten) return {};
  // Another engine may have removed a data file, and left its positions.
  std::set<std::string> paths;
  int64_t own_rows = 0;
  int64_t other_rows = 0;
  for (const FilePtr& file : files_.data) {
    const auto others = files_.other_deletes.find(file->path);
    if (others == files_.other_deletes.end()) continue;
    paths.insert(file->path);
    other_rows += others->second;
    own_rows += files_.deleted_rows(*file) - others->second;
  }
  std::erase_if(files_.other_deletes, [&](const auto& entry) { return !paths.contains(entry.first); });
  const bool is_due = other_rows * kFoldedShare >= own_rows &&
                      (paths.size() <= kFewDataFiles || other_rows >= kMinFoldedRows * std::ssize(paths));
  if (layout_.format_version >= 3 || is_due) return write_own_deletes(paths);

  std::vector<FilePtr>& rounds = files_.shared_deletes;
  std::ranges::sort(rounds, std::greater(), &ContentFile::rows);
  // The totals of a snapshot stay true only if no file has positions of a data file that is gone.
  std::vector<FilePtr> outdated;
  for (const FilePtr& deletes : std::exchange(rounds, {})) {
    const auto positions = STROM_TRY(reader_.round_deletes(*deletes));
    const auto covered = files_covered_by(*deletes, files_);
    const auto is_live = [&](const auto& entry) {
      return paths.contains(entry.first) && covered.contains(entry.first);
    };
    (std::ranges::all_of(*positions, is_live) ? rounds : outdated).push_back(deletes);
  }
  int64_t rows = other_rows;
  for (const FilePtr& deletes : rounds) rows -= deletes->rows;
  size_t first = rounds.size();
  while (first > 0 && (first >= kMaxRoundDeleteFiles || rounds[first - 1]->rows <= 2 * rows))
    rows += rounds[--first]->rows;
  rounds.insert(rounds.end(), outdated.begin(), outdated.end());
  return merge_rounds(first);
}

}  // namespace strom::iceberg

#include "lake/key_index.h"

#include <algorithm>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

namespace strom::lake {

namespace {

constexpr std::string_view kSegmentSuffix = ".keys";
// A segment is merged with all smaller ones unless it has more than this many times their rows.
constexpr int64_t kSegmentRatio = 4;
constexpr int64_t kLargeSegmentRows = int64_t{1} << 20;

}  // namespace

std::unique_ptr<KeyIndex> KeyIndex::open(const RowScope& scope, std::string_view bucket,
                                         std::span<const IndexedFile> live) {
  auto place = scope.cache != nullptr ? scope.cache->index().open() : std::nullopt;
  if (!place) return nullptr;
  const Hash128 name = siphash128(place->secret, as_bytes(fmt::format("{}\n{}", scope.table, bucket)));
  std::string directory = fmt::format("{}/{:016x}{:016x}", place->path, name[0], name[1]);
  std::unique_ptr<KeyIndex> index(new KeyIndex(*scope.cache, *std::move(place), std::move(directory)));
  for (const IndexedFile& file : live) index->make_live(file);
  index->load_segments();
  return index;
}

Hash128 KeyIndex::id_of(const IndexedFile& file) const {
  return siphash128(place_.secret, as_bytes(fmt::format("{} {} {}", file.bytes, file.rows, file.path)));
}

KeyIndex::LiveFile& KeyIndex::make_live(const IndexedFile& file) {
  return live_.try_emplace(id_of(file), LiveFile{file}).first->second;
}

// If two segments have a file, that of tiering counts, and then the larger one.
void KeyIndex::load_segments() {
  while (!segments_.empty()) forget(segments_.begin(), false);
  Segments found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory_, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    // A killed process has left this draft.
    if (std::error_code unknown; name.starts_with("new-") &&
                                 entry->last_write_time(unknown) <
                                     std::filesystem::file_time_type::clock::now() - std::chrono::minutes(10))
      ::unlink(entry->path().c_str());
    const bool is_own = name.front() == static_cast<char>(cache_.role());
    if (!name.ends_with(kSegmentSuffix) || (!is_own && cache_.role() == RowCache::Role::kTiering)) continue;
    process::Descriptor file(::open(entry->path().c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (file.get() < 0) continue;
    if (std::optional<KeySegment> stored = KeySegment::open(std::move(file))) {
      found.push_back({entry->path(), *std::move(stored), is_own});
    } else {
      ::unlink(entry->path().c_str());
    }
  }
  found.sort([](const Segment& a, const Segment& b) {
    return a.is_own != b.is_own ? b.is_own : a.stored.footer().blocks > b.stored.footer().blocks;
  });
  for (Segment& segment : found) adopt(std::move(segment));
}

// Only a segment without entries of replaced files is renewed, so that those leave within the TTL.
void KeyIndex::adopt(Segment segment) {
  Segment& added = segments_.emplace_back(std::move(segment));
  for (const SegmentFile& stored : added.stored.footer().files) {
    const auto found = live_.find(stored.id);
    const bool counts =
        found != live_.end() && found->second.segment == nullptr && found->second.file.rows == stored.rows;
    added.files.push_back(counts ? &found->second : nullptr);
    added.rows += stored.rows;
    if (!counts) continue;
    found->second.segment = &added;
    added.live_rows += stored.rows;
  }
  if (added.live_rows == added.rows) cache_.index().renew(added.stored.descriptor());
}

void KeyIndex::forget(Segments::iterator segment, bool removes) {
  for (LiveFile* file : segment->files) {
    if (file != nullptr) file->segment = nullptr;
  }
  if (removes) ::unlink(segment->path.c_str());
  segments_.erase(segment);
}

// Segments are immutable, so the lock only prevents repeated work. One worker tiers a table.
bool KeyIndex::lock() {
  if (cache_.role() == RowCache::Role::kTiering || lock_.get() >= 0) return true;
  ::mkdir(directory_.c_str(), S_IRWXU);
  lock_.reset(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) {
    lock_.reset();
    return false;
  }
  load_segments();
  return true;
}

// `fill` may forget the segments that the new one replaces.
bool KeyIndex::write(std::vector<SegmentFile> files, const std::function<bool(KeySegmentWriter&)>& fill) {
  int64_t rows = 0;
  for (const SegmentFile& file : files) rows += file.rows;
  std::string draft;
  KeySegmentWriter writer(create_index_file(directory_, draft), rows);
  std::optional<KeySegment> stored = fill(writer) ? std::move(writer).finish(std::move(files)) : std::nullopt;
  std::string path = fmt::format("{}/{}{:08x}{}", directory_, static_cast<char>(cache_.role()),
                                 stored ? stored->footer().salt : 0, kSegmentSuffix);
  if (!stored || ::rename(draft.c_str(), path.c_str()) != 0) {
    ::unlink(draft.c_str());
    return false;
  }
  adopt({std::move(path), *std::move(stored), true});
  return true;
}

bool KeyIndex::write_file(const IndexedFile& file, KeyRuns& keys) {
  return keys.rows() == file.rows && file.rows <= kMaxSegmentRows &&
         write({{id_of(file), static_cast<uint32_t>(file.rows)}}, std::bind_front(&KeyRuns::write_to, &keys));
}

void KeyIndex::add(const IndexedFile& file, KeyRuns keys) {
  make_live(file);
  const int64_t bytes = segment_bytes(file.rows);
  if (cache_.index().reserve(place_, bytes, bytes) && write_file(file, keys)) tidy({}).value();
}

Result<bool> KeyIndex::cover(std::span<const IndexedFile> files, const ReadKeys& read,
                             const KeepGoing& keep_going) {
  const auto is_missing = [this](const IndexedFile& file) { return make_live(file).segment == nullptr; };
  const auto has_replaced = [](const Segment& segment) {
    return segment.is_own && segment.live_rows < segment.rows;
  };
  const bool is_complete = std::ranges::none_of(files, is_missing);
  if ((is_complete && std::ranges::none_of(segments_, has_replaced)) || !lock()) return is_complete;
  STROM_TRY(tidy(keep_going));
  // Part of an index would not spare the scan.
  int64_t bytes = 0;
  for (const IndexedFile& file : files) bytes += is_missing(file) ? segment_bytes(file.rows) : 0;
  if (bytes > 0 && !cache_.index().reserve(place_, bytes, bytes)) {
    give_up_partial_index(bytes);
    return false;
  }
  for (const IndexedFile& file : files) {
    if (!is_missing(file)) continue;
    KeyRuns keys = new_runs();
    STROM_TRY(read(file, keys));
    if (!write_file(file, keys)) return false;
    STROM_TRY(tidy(keep_going));
  }
  lock_.reset();
  return std::ranges::none_of(files, is_missing);
}

// It would only take the space of other tables. One that lacks little waits for space instead.
void KeyIndex::give_up_partial_index(int64_t missing_bytes) {
  constexpr int64_t kKeptPerMissingByte = 10;
  int64_t rows = 0;
  for (const Segment& segment : segments_) rows += segment.live_rows;
  if (segment_bytes(rows) >= missing_bytes * kKeptPerMissingByte) return;
  for (auto next = segments_.begin(); next != segments_.end();) {
    if (const auto segment = next++; segment->is_own) forget(segment, true);
  }
}

Status KeyIndex::tidy(const KeepGoing& keep_going) {
  std::vector<Segments::iterator> own;
  for (auto next = segments_.begin(); next != segments_.end();) {
    const auto segment = next++;
    if (!segment->is_own) continue;
    if (std::ranges::any_of(segment->files, std::identity())) {
      own.push_back(segment);
    } else {
      forget(segment, true);
    }
  }
  std::ranges::sort(own, std::greater(), [](Segments::iterator segment) { return segment->live_rows; });
  size_t kept = own.size();
  for (int64_t rows = 0; kept > 0; rows += own[--kept]->live_rows) {
    const int64_t next = own[kept - 1]->live_rows;
    const bool joins = kept == own.size() || kept >= kMaxKeySegments || next <= kSegmentRatio * rows;
    if (!joins || rows + next > kMaxSegmentRows) break;
  }
  // A first copy adds large segments only, and merging those would spare its later probes little.
  const bool is_bulk =
      own.size() <= kMaxKeySegments && !own.empty() && own.back()->live_rows >= kLargeSegmentRows;
  if (kept + 1 == own.size() || is_bulk) kept = own.size();
  for (const Segments::iterator& segment : std::span(own).first(kept)) {
    const bool is_due =
        segment->live_rows * 2 < segment->rows ||
        (segment->live_rows < segment->rows && cache_.index().is_aging(segment->stored.descriptor()));
    if (is_due) STROM_TRY(merge({&segment, 1}, keep_going));
  }
  return kept == own.size() ? Status() : merge(std::span(own).subspan(kept), keep_going);
}

Status KeyIndex::merge(std::span<const Segments::iterator> inputs, const KeepGoing& keep_going) {
  std::vector<MergedSegment> merged;
  std::vector<SegmentFile> files;
  uint32_t rows = 0;
  for (const auto& segment : inputs) {
    MergedSegment& input = merged.emplace_back(MergedSegment{&segment->stored});
    for (size_t i = 0; i < segment->files.size(); ++i) {
      input.first_rows.push_back(segment->files[i] != nullptr ? std::optional(rows) : std::nullopt);
      if (segment->files[i] != nullptr) rows += files.emplace_back(segment->stored.footer().files[i]).rows;
    }
  }
  if (!cache_.index().reserve(place_, segment_bytes(rows), 0)) return {};
  Result<bool> is_intact = true;
  std::vector<std::string> replaced;
  const bool is_written = write(std::move(files), [&](KeySegmentWriter& writer) {
    is_intact = merge_segments(merged, writer, keep_going);
    const bool is_complete = is_intact.ok() && *is_intact;
    for (size_t i = 0; i < inputs.size(); ++i) {
      if (is_complete) replaced.push_back(inputs[i]->path);
      if (is_complete || merged[i].is_damaged) forget(inputs[i], merged[i].is_damaged);
    }
    return is_complete;
  });
  for (const std::string& path : replaced) {
    if (is_written) ::unlink(path.c_str());
  }
  return is_intact.ok() ? Status() : is_intact.error();
}

bool KeyIndex::find(std::vector<KeyEntry> keys, const Visit& visit) {
  sort_entries(keys);
  for (auto segment = segments_.begin(); segment != segments_.end(); ++segment) {
    if (segment->live_rows == 0) continue;
    std::vector<uint32_t> starts{0};
    for (const SegmentFile& file : segment->stored.footer().files)
      starts.push_back(starts.back() + file.rows);
    bool has_valid_rows = true;
    const int64_t before = segment->stored.read_bytes();
    const bool is_intact = segment->stored.find(keys, [&](uint32_t key, uint32_t row) {
      const auto file = static_cast<size_t>(std::ranges::upper_bound(starts, row) - starts.begin() - 1);
      has_valid_rows = has_valid_rows && file < segment->files.size();
      if (has_valid_rows && segment->files[file] != nullptr)
        visit(key, segment->files[file]->file, row - starts[file]);
    });
    cache_.searched_bytes() += segment->stored.read_bytes() - before;
    if (is_intact && has_valid_rows) continue;
    forget(segment, true);
    return false;
  }
  return true;
}

}  // namespace strom::lake

#include "columnar/scan_prefetcher.h"

#include <algorithm>

#include <arrow/type.h>
#include <parquet/arrow/schema.h>

#include "columnar/parquet_footer.h"
#include "columnar/row_groups.h"

namespace strom::columnar {

namespace {

constexpr size_t kMaxPrefetchedFiles = 128;
// The chunks of one file take at most this share of the window.
constexpr int64_t kMinPrefetchedFiles = 8;

void add_prefetched_leaves(const parquet::arrow::SchemaField& field, std::vector<int>& leaves) {
  if (field.is_leaf()) leaves.push_back(field.column_index);
  for (const auto& child : field.children) add_prefetched_leaves(child, leaves);
}

}  // namespace

ScanPrefetcher::ScanPrefetcher(lake::CachingStore& store, std::vector<Item> items,
                               std::vector<ColumnRange> ranges)
    : store_(store), items_(std::move(items)), ranges_(std::move(ranges)), progress_(items_.size()) {
  for (size_t i = 0; i < items_.size(); ++i) {
    if (items_[i].read.kind != FileRead::Kind::kBlob) positions_.emplace(items_[i].read.file.path, i);
  }
  store_.observe([this](const std::string& path) { on_opened(path); });
  on_opened("");
}

ScanPrefetcher::~ScanPrefetcher() {
  {
    const std::scoped_lock lock(mutex_);
    front_ = items_.size();
  }
  store_.stop_prefetching();
  store_.observe(nullptr);
}

void ScanPrefetcher::on_opened(const std::string& path) {
  const std::scoped_lock lock(mutex_);
  if (const auto found = positions_.find(path); found != positions_.end())
    front_ = std::max(front_, found->second + 1);
  request_more();
}

// Footers and chunks each have half of the window.
void ScanPrefetcher::request_more() {
  if (!store_.has_missed()) return;
  int64_t footer_room = store_.cache().scan_window_bytes() / 2;
  int64_t chunk_room = footer_room;
  for (size_t i = front_; i < std::min(items_.size(), front_ + kMaxPrefetchedFiles) && footer_room > 0; ++i) {
    const FileRead& read = items_[i].read;
    const bool is_blob = read.kind == FileRead::Kind::kBlob;
    Progress& progress = progress_[i];
    footer_room -= is_blob ? read.file.bytes : std::min(read.file.bytes, kReadAheadBytes);
    if (progress.stage == Stage::kWaiting && is_blob) {
      progress.stage = Stage::kRequested;
      store_.prefetch(read.file);
    } else if (progress.stage == Stage::kWaiting) {
      progress.stage = Stage::kReadingFooter;
      store_.submit([this, i](bool wanted) {
        if (wanted) on_thread(i);
      });
    } else if (progress.stage == Stage::kHasFooter && chunk_room > 0) {
      progress.stage = Stage::kRequested;
      for (const lake::Extent& chunk : std::exchange(progress.chunks, {}))
        store_.prefetch_blocks(read.file.path, read.file.bytes, chunk);
    }
    chunk_room -= progress.chunk_bytes;
  }
}

void ScanPrefetcher::on_thread(size_t index) {
  Progress progress{.stage = Stage::kHasFooter};
  try {
    progress.chunks = first_chunks(items_[index]);
  } catch (const std::exception&) {
    progress.stage = Stage::kRequested;
  }
  for (const lake::Extent& chunk : progress.chunks) progress.chunk_bytes += chunk.end - chunk.start;
  const std::scoped_lock lock(mutex_);
  progress_[index] = std::move(progress);
  request_more();
}

std::vector<lake::Extent> ScanPrefetcher::first_chunks(const Item& item) const {
  const lake::Blob& file = item.read.file;
  const auto footer =
      read_footer(store_, file.path, file.bytes, open_store_file(store_, file.path, file.bytes));
  parquet::arrow::SchemaManifest manifest;
  if (!parquet::arrow::SchemaManifest::Make(footer->schema(), footer->key_value_metadata(),
                                            parquet::ArrowReaderProperties(false), &manifest)
           .ok())
    return {};
  std::vector<int> leaves;
  std::vector<LeafRange> ranges;
  const bool has_rows = item.read.kind == FileRead::Kind::kWantedColumns;
  for (const parquet::arrow::SchemaField& field : manifest.schema_fields) {
    const std::string& name = field.field->name();
    if (!has_rows || item.columns->contains(name) || std::ranges::count(item.read.extra_columns, name) > 0)
      add_prefetched_leaves(field, leaves);
    for (const ColumnRange& range : ranges_) {
      if (has_rows && field.is_leaf() && range.column == name)
        ranges.push_back({field.column_index, field.field->type(), range});
    }
  }
  std::vector<lake::Extent> chunks =
      planned_reads(*footer, choose_row_groups(*footer, ranges, 0, INT64_MAX), leaves, file.bytes);
  size_t count = 0;
  for (int64_t room = store_.cache().scan_window_bytes() / 2 / kMinPrefetchedFiles;
       count < chunks.size() && room > 0; ++count)
    room -= chunks[count].end - chunks[count].start;
  chunks.resize(count);
  return chunks;
}

}  // namespace strom::columnar

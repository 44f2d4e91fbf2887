// ScanPrefetcher: fetches the footers, and then the first column chunks, of the files that a scan will open
// next. It begins at the statement's first cache miss, and stays a bounded number of files and bytes ahead of
// the readers. It only gives hints: readers fetch what it leaves out, and report errors. Any thread.
#pragma once

#include <map>
#include <mutex>
#include <set>

#include "columnar/lake_table.h"
#include "lake/caching_store.h"

namespace strom::columnar {

// What reading a split fetches of one file.
struct FileRead {
  enum class Kind : uint8_t {
    kBlob,           // a deletion vector
    kAllColumns,     // a Parquet file of deletes
    kWantedColumns,  // a Parquet file of rows
  };
  Kind kind = Kind::kWantedColumns;
  lake::Blob file;
  std::vector<std::string> extra_columns = {};  // These are read whichever columns the scan wants.
};

class ScanPrefetcher {
 public:
  struct Item {
    FileRead read;
    std::shared_ptr<const std::set<std::string>> columns;  // the wanted ones, by their names in the file
  };

  // `items` are in the order of reading. Create and destroy it while no other thread uses the store.
  ScanPrefetcher(lake::CachingStore& store, std::vector<Item> items, std::vector<ColumnRange> ranges);
  ScanPrefetcher(const ScanPrefetcher&) = delete;
  ~ScanPrefetcher();

 private:
  enum class Stage : uint8_t { kWaiting, kReadingFooter, kHasFooter, kRequested };
  struct Progress {
    Stage stage = Stage::kWaiting;
    std::vector<lake::Extent> chunks = {};
    int64_t chunk_bytes = 0;
  };

  void on_opened(const std::string& path);
  void request_more();
  void on_thread(size_t index);
  std::vector<lake::Extent> first_chunks(const Item& item) const;

  lake::CachingStore& store_;
  const std::vector<Item> items_;
  const std::vector<ColumnRange> ranges_;
  std::map<std::string_view, size_t> positions_;  // of the Parquet files
  std::mutex mutex_;                              // guards the rest
  std::vector<Progress> progress_;
  size_t front_ = 0;  // Readers have opened the item before it.
};

}  // namespace strom::columnar

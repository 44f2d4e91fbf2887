#include "columnar/parquet_footer.h"

#include <arrow/io/interfaces.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>

#include "lake/caching_store.h"

namespace strom::columnar {

namespace {

// These estimate the memory of a parsed footer, beyond its stored size.
constexpr int64_t kParsedChunkBytes = 768;
constexpr int64_t kParsedColumnBytes = 1024;

}  // namespace

std::shared_ptr<parquet::FileMetaData> read_footer(lake::Store& store, const std::string& path, int64_t bytes,
                                                   const std::shared_ptr<arrow::io::RandomAccessFile>& file) {
  lake::CachingStore* caching = store.caching();
  if (caching == nullptr) return parquet::ReadMetaData(file);
  const std::string key = caching->file_key(path, bytes);
  if (const auto kept = caching->cache().find_parsed(key))
    return std::static_pointer_cast<parquet::FileMetaData>(kept);
  std::shared_ptr<parquet::FileMetaData> footer = parquet::ReadMetaData(file);
  const int64_t per_column = kParsedColumnBytes + (footer->num_row_groups() * kParsedChunkBytes);
  caching->cache().keep_parsed(key, footer, footer->size() + (footer->num_columns() * per_column));
  return footer;
}

void forget_parquet_file(lake::Store& store, const std::string& path, int64_t bytes) {
  if (lake::CachingStore* caching = store.caching()) caching->cache().forget(caching->file_key(path, bytes));
}

}  // namespace strom::columnar

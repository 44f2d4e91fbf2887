#include "columnar/parquet_writer.h"

#include <cmath>

#include <arrow/api.h>
#include <arrow/io/file.h>
#include <arrow/util/byte_size.h>
#include <parquet/arrow/writer.h>
#include <parquet/metadata.h>
#include <parquet/schema.h>

#include "columnar/arrow_status.h"
#include "columnar/parquet_statistics.h"
#include "columnar/temporary_file.h"

namespace strom::columnar {

namespace {

// Of Arrow data. Bounds the encoded pages that a writer holds, and what a reader fetches at once.
constexpr int64_t kRowGroupBytes = int64_t{48} << 20;
constexpr int64_t kWriteSliceRows = 65'536;
constexpr int kZstdLevel = 1;
// A column with more distinct values gains little from a dictionary, and hashing them dominates the CPU time.
constexpr int64_t kDictionaryBytes = int64_t{256} << 10;

std::shared_ptr<parquet::WriterProperties> writer_properties(const ParquetOptions& options) {
  parquet::WriterProperties::Builder builder;
  builder.compression(parquet::Compression::ZSTD)
      ->compression_level(kZstdLevel)
      ->dictionary_pagesize_limit(kDictionaryBytes)
      ->enable_store_decimal_as_integer()
      ->data_page_version(parquet::ParquetDataPageVersion::V1)  // what Java writes, and every engine reads
      ->disable_dictionary(kOffsetColumn);
  // With a page index, a filtered read skips rows within pages, and Paimon 1.3 skips INT96 values
  // incorrectly.
  if (options.int96_timestamps) builder.disable_write_page_index();
  return builder.build();
}

template <class Float>
int64_t count_nan(const arrow::Array& array) {
  const auto* values = array.data()->GetValues<Float>(1);
  int64_t count = 0;
  for (int64_t row = 0; row < array.length(); ++row)
    count += std::isnan(values[row]) && array.IsValid(row) ? 1 : 0;
  return count;
}

void add_chunk_extents(const parquet::FileMetaData& footer, ParquetFile& file) {
  const parquet::SchemaDescriptor& schema = *footer.schema();
  for (int leaf = 0; leaf < schema.num_columns(); ++leaf) {
    file.leaves.push_back({static_cast<size_t>(schema.group_node()->FieldIndex(*schema.GetColumnRoot(leaf))),
                           schema.Column(leaf)->schema_node()->field_id()});
  }
  for (int index = 0; index < footer.num_row_groups(); ++index) {
    const auto group = footer.RowGroup(index);
    file.row_group_offsets.push_back(group->file_offset());
    for (int leaf = 0; leaf < schema.num_columns(); ++leaf)
      file.leaves[static_cast<size_t>(leaf)].bytes += group->ColumnChunk(leaf)->total_compressed_size();
  }
}

}  // namespace

struct ParquetWriter::OpenFile {
  int fd = -1;  // owned by `sink`
  std::shared_ptr<arrow::io::FileOutputStream> sink;
  std::unique_ptr<parquet::arrow::FileWriter> writer;
  std::vector<int64_t> nan_counts;
  int64_t row_group_bytes = 0;
  int64_t row_group_rows = 0;
};

ParquetWriter::ParquetWriter(lake::Store& store, SchemaPtr schema, std::function<std::string()> next_path,
                             ParquetOptions options)
    : store_(store),
      schema_(std::move(schema)),
      next_path_(std::move(next_path)),
      options_(std::move(options)) {}
ParquetWriter::ParquetWriter(ParquetWriter&&) noexcept = default;
ParquetWriter::~ParquetWriter() = default;

Status ParquetWriter::open() {
  auto file = std::make_unique<OpenFile>();
  file->fd = STROM_TRY(open_temporary_file());
  file->sink = STROM_TRY(from_arrow(arrow::io::FileOutputStream::Open(file->fd)));
  parquet::ArrowWriterProperties::Builder arrow_properties;
  if (options_.int96_timestamps) arrow_properties.enable_deprecated_int96_timestamps();
  file->writer = STROM_TRY(
      from_arrow(parquet::arrow::FileWriter::Open(*schema_, arrow::default_memory_pool(), file->sink,
                                                  writer_properties(options_), arrow_properties.build())));
  file->nan_counts.resize(static_cast<size_t>(schema_->num_fields()));
  open_ = std::move(file);
  return {};
}

Status ParquetWriter::write(const Batch& batch) {
  if (batch->num_rows() == 0) return {};
  const Batch rows = STROM_TRY(conform(batch, schema_));
  if (open_ == nullptr) STROM_TRY(open());
  if (options_.observer != nullptr) STROM_TRY(options_.observer->add_rows(rows));
  for (size_t i = 0; i < open_->nan_counts.size(); ++i) {
    const arrow::Array& column = *rows->columns()[i];
    if (column.type_id() == arrow::Type::FLOAT) open_->nan_counts[i] += count_nan<float>(column);
    if (column.type_id() == arrow::Type::DOUBLE) open_->nan_counts[i] += count_nan<double>(column);
  }
  for (int64_t first = 0; first < rows->num_rows();) {
    if (open_->row_group_rows == options_.row_group_rows ||
        open_->row_group_bytes >= std::min(kRowGroupBytes, options_.target_file_bytes)) {
      STROM_TRY(from_arrow(open_->writer->NewBufferedRowGroup()));
      open_->row_group_bytes = 0;
      open_->row_group_rows = 0;
    }
    const Batch slice =
        rows->Slice(first, std::min(kWriteSliceRows, options_.row_group_rows - open_->row_group_rows));
    first += slice->num_rows();
    open_->row_group_rows += slice->num_rows();
    STROM_TRY(from_arrow(open_->writer->WriteRecordBatch(*slice)));
    open_->row_group_bytes += STROM_TRY(from_arrow(arrow::util::ReferencedBufferSize(*slice)));
  }
  return STROM_TRY(from_arrow(open_->sink->Tell())) >= options_.target_file_bytes ? close() : Status();
}

Status ParquetWriter::close() {
  const std::unique_ptr<OpenFile> file = std::move(open_);
  STROM_TRY(from_arrow(file->writer->Close()));
  const auto footer = file->writer->metadata();
  ParquetFile written{.path = next_path_(),
                      .bytes = STROM_TRY(from_arrow(file->sink->Tell())),
                      .rows = footer->num_rows(),
                      .columns = footer_statistics(*footer, *schema_)};
  for (size_t i = 0; i < written.columns.size(); ++i) written.columns[i].nan_count = file->nan_counts[i];
  add_chunk_extents(*footer, written);
  STROM_TRY(store_.upload(fmt::format("/proc/self/fd/{}", file->fd), written.path));
  if (options_.observer != nullptr) options_.observer->close_file(written);
  files_.push_back(std::move(written));
  return {};
}

Result<std::vector<ParquetFile>> ParquetWriter::finish() {
  if (open_ != nullptr) STROM_TRY(close());
  return std::exchange(files_, {});
}

}  // namespace strom::columnar

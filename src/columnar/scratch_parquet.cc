#include "columnar/scratch_parquet.h"

#include <arrow/api.h>
#include <arrow/io/file.h>
#include <parquet/arrow/writer.h>
#include <unistd.h>

#include "columnar/arrow_status.h"

namespace strom::columnar {

namespace {

// The writer holds one row group in memory.
constexpr int64_t kScratchGroupRows = 32'768;

}  // namespace

ScratchParquet::ScratchParquet(std::string path, SchemaPtr schema)
    : path_(std::move(path)), schema_(std::move(schema)) {}

ScratchParquet::~ScratchParquet() {
  if (sink_ != nullptr) ::unlink(path_.c_str());
}

Status ScratchParquet::write(const Batch& batch) {
  if (batch->num_rows() == 0) return {};
  if (writer_ == nullptr) {
    parquet::WriterProperties::Builder properties;
    properties.compression(parquet::Compression::UNCOMPRESSED)
        ->disable_dictionary()
        ->disable_statistics()
        ->disable_write_page_index()
        ->enable_store_decimal_as_integer()
        ->data_page_version(parquet::ParquetDataPageVersion::V1)
        ->max_row_group_length(kScratchGroupRows);
    sink_ = STROM_TRY(from_arrow(arrow::io::FileOutputStream::Open(path_)));
    writer_ = STROM_TRY(from_arrow(
        parquet::arrow::FileWriter::Open(*schema_, arrow::default_memory_pool(), sink_, properties.build())));
  }
  arrow::ArrayVector columns;
  for (int i = 0; i < schema_->num_fields(); ++i)
    columns.push_back(STROM_TRY(convert(batch->column(i), schema_->field(i)->type())));
  rows_ += batch->num_rows();
  return from_arrow(
      writer_->WriteRecordBatch(*arrow::RecordBatch::Make(schema_, batch->num_rows(), std::move(columns))));
}

Status ScratchParquet::finish() {
  if (writer_ == nullptr) return {};
  STROM_TRY(from_arrow(writer_->Close()));
  writer_.reset();
  return from_arrow(sink_->Close());
}

}  // namespace strom::columnar

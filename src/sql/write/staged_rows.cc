#include "sql/write/staged_rows.h"

#include <cstring>
#include <system_error>

#include <unistd.h>

#include "columnar/temporary_file.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

Error staging_file_error() {
  return make_error(kQueryFailed,
                    "failed to keep the statement's rows in a temporary file: {}; set TMPDIR to a directory "
                    "with enough disk space",
                    std::generic_category().message(errno));
}

model::DataType staged_row_type(const WritePlan& plan) {
  model::DataType type = plan.table.schema.row_type();
  for (const size_t position : plan.read) type.fields.push_back(model::DataField(type.fields[position]));
  return type;
}

}  // namespace

StagedRows::StagedRows(const WritePlan& plan, Limits limits)
    : StagedRows(plan.table.has_primary_key() ? format::row_format(plan.table.options.kv_format)
                                              : format::row_format(plan.table.options.log_format),
                 staged_row_type(plan), limits) {}

StagedRows::StagedRows(format::RowFormat format, model::DataType row_type, Limits limits)
    : limits_(limits), format_(format), row_type_(std::move(row_type)) {
  for (model::DataField& field : row_type_.fields) field.type.nullable = true;
}

Status StagedRows::add(const TableRows& rows) {
  STROM_CHECK(!reading_, "rows were staged after the write began");
  if (rows.empty()) return {};
  Buffer chunk;
  for (const format::RowValue& row : rows) {
    const auto encoded = format::encode_row(format_, row_type_, row);
    if (!encoded.ok()) return Error{kQueryInvalid, encoded.error().message};
    const auto length = static_cast<uint32_t>(encoded->size());
    if (length != encoded->size()) return make_error(kQueryInvalid, "a row is larger than 4 GiB");
    append(chunk, ByteView(reinterpret_cast<const uint8_t*>(&length), sizeof(length)));
    append(chunk, *encoded);
  }
  count_ += std::ssize(rows);
  memory_ += chunk.size();
  if (memory_ > limits_.memory_bytes) return spill(chunk);
  chunk.shrink_to_fit();
  chunks_.push_back(std::move(chunk));
  return {};
}

Status StagedRows::spill(const Buffer& chunk) {
  if (!limits_.spill) {
    return make_error(kQueryOutOfMemory,
                      "the statement's rows exceed {} bytes, half of the memory limit; write fewer rows at a "
                      "time, or use strom sql --write",
                      limits_.memory_bytes);
  }
  if (file_ == nullptr) {
    const Result<int> descriptor = columnar::open_temporary_file();
    if (!descriptor.ok()) return query_failure(descriptor.error());
    file_.reset(fdopen(*descriptor, "w+"));
    if (file_ == nullptr) close(*descriptor);
    if (file_ == nullptr) return staging_file_error();
  }
  if (std::fwrite(chunk.data(), chunk.size(), 1, file_.get()) != 1 || std::fflush(file_.get()) != 0)
    return staging_file_error();
  spilled_.push_back(chunk.size());
  return {};
}

Status StagedRows::rewind() {
  reading_ = true;
  read_ = 0;
  return file_ == nullptr || std::fseek(file_.get(), 0, SEEK_SET) == 0 ? Status() : staging_file_error();
}

Result<Buffer> StagedRows::next_chunk() {
  if (!reading_) STROM_TRY(rewind());
  Buffer chunk;
  if (read_ < chunks_.size()) {
    chunk = chunks_[read_++];
  } else if (read_ < chunks_.size() + spilled_.size()) {
    chunk.resize(spilled_[read_++ - chunks_.size()]);
    if (std::fread(chunk.data(), chunk.size(), 1, file_.get()) != 1) return staging_file_error();
  }
  return chunk;
}

Result<TableRows> StagedRows::next() {
  const Buffer chunk = STROM_TRY(next_chunk());
  TableRows rows;
  for (ByteView rest = chunk; !rest.empty();) {
    uint32_t length = 0;
    STROM_CHECK(rest.size() >= sizeof(length), "a staged row has no length");
    std::memcpy(&length, rest.data(), sizeof(length));
    rest = rest.subspan(sizeof(length));
    STROM_CHECK(rest.size() >= length, "a staged row is truncated");
    rows.push_back(STROM_TRY(format::decode_row(format_, row_type_, rest.first(length))));
    rest = rest.subspan(length);
  }
  return rows;
}

}  // namespace strom::sql

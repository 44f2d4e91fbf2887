// Segments: batches, one after the other.
#include "cli/output/listing.h"
#include "log/segment_scan.h"
#include "strom/dump/dump.h"
#include "strom/dump/row_reader.h"

namespace strom::app::dump {

using format::LogBatchHeader;
using log::BatchPosition;

namespace {

struct Damage {
  BatchPosition at;
  std::string reason;
};

Json or_null(int64_t value) { return value < 0 ? Json() : Json(value); }

std::vector<Json> cells_of(const log::ScannedBatch& batch) {
  const LogBatchHeader& header = batch.header;
  return {batch.position,
          header.base_offset.value,
          header.last_offset().value,
          header.record_count,
          header.size,
          static_cast<int>(header.magic),
          json_of(header.commit_timestamp),
          header.schema.value,
          or_null(header.leader_epoch.value),
          or_null(header.writer.value),
          or_null(header.sequence.value),
          header.append_only()};
}

const std::vector<std::string> kColumns{"position", "base_offset", "last_offset", "records",
                                        "bytes",    "magic",       "timestamp",   "schema_id",
                                        "epoch",    "writer_id",   "sequence",    "append_only"};

std::vector<Json> rows_of(const RowReader& reader, ByteView batch) {
  auto rows = reader.rows(batch);
  if (!rows.ok()) return {Json{{"error", rows.error().message}}};
  return *std::move(rows);
}

Result<std::optional<LogBatchHeader>> header_at(const async::File& file, uint64_t position) {
  Buffer bytes(format::kMaxLogBatchHeaderSize);
  bytes.resize(STROM_TRY(file.read(position, bytes)));
  auto header = LogBatchHeader::parse(bytes);
  return header.ok() ? std::optional(*header) : std::optional<LogBatchHeader>();
}

// Where to go on after what is damaged at `at`: behind a batch whose header can be read, or at the same place
// when only the offset was not the expected one. Nothing when the rest can't be read.
Result<std::optional<BatchPosition>> behind(const async::File& file, BatchPosition at) {
  const uint64_t size = STROM_TRY(file.size());
  const auto header = STROM_TRY(header_at(file, at.position));
  if (!header || header->size > size - at.position) return std::optional<BatchPosition>();
  if (header->base_offset != at.offset) return std::optional(BatchPosition{header->base_offset, at.position});
  return std::optional(BatchPosition{header->next_offset(), at.position + header->size});
}

}  // namespace

Result<bool> segment(const Source& source, const RowOptions& rows, Report& report) {
  const auto file = STROM_TRY(source.disk.open(source.path, async::OpenMode::kRead));
  std::optional<RowReader> reader;
  if (rows.wanted) reader = STROM_TRY(RowReader::make(source, rows));
  BatchPosition start;
  if (source.log_file) {
    start.offset = source.log_file->offset;
  } else if (const auto first = STROM_TRY(header_at(*file, 0))) {
    start.offset = first->base_offset;
  }
  report.fact("kind", "segment");
  report.fact("bytes", STROM_TRY(file->size()));

  int64_t batches = 0;
  int64_t records = 0;
  std::vector<Damage> damages;
  report.begin_list("batches", kColumns, reader ? "rows" : "");
  std::optional<BatchPosition> next = start;
  BatchPosition end = start;
  while (next) {
    const log::ScanEnd scan = STROM_TRY(scan_batches(*file, *next, true, [&](const log::ScannedBatch& batch) {
      ++batches;
      records += batch.header.record_count;
      report.entry(cells_of(batch), reader ? rows_of(*reader, batch.bytes) : std::vector<Json>());
    }));
    end = scan.end;
    next.reset();
    if (!scan.reason) break;
    damages.push_back({scan.end, *scan.reason});
    next = STROM_TRY(behind(*file, scan.end));
  }
  report.end_list();

  report.fact("good_batches", batches);
  report.fact("records", records);
  report.fact("end_offset", end.offset.value);
  report.begin_list("damage", {"position", "offset", "reason"});
  for (const Damage& damage : damages)
    report.entry({damage.at.position, damage.at.offset.value, damage.reason});
  report.end_list();
  return damages.empty();
}

}  // namespace strom::app::dump

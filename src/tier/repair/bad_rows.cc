#include "tier/repair/bad_rows.h"

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/ipc/writer.h>
#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"

namespace strom::tier {

using columnar::Batch;
using columnar::from_arrow;

namespace {

Result<Buffer> as_arrow_file(const arrow::RecordBatch& rows) {
  const auto sink = STROM_TRY(from_arrow(arrow::io::BufferOutputStream::Create()));
  const auto writer = STROM_TRY(from_arrow(arrow::ipc::MakeFileWriter(sink, rows.schema())));
  STROM_TRY(from_arrow(writer->WriteRecordBatch(rows)));
  STROM_TRY(from_arrow(writer->Close()));
  const auto bytes = STROM_TRY(from_arrow(sink->Finish()));
  return Buffer(bytes->data(), bytes->data() + bytes->size());
}

}  // namespace

Status BadRows::add(std::string file, Finding finding) {
  const std::string description = finding.description;
  findings_.insert({std::move(file), std::move(finding)});
  if (findings_.size() <= kMaxFindings) return {};
  return make_error(ErrorCode::kRecordTooLarge, "more than {} batches or rows cannot be tiered, such as {}",
                    kMaxFindings, description);
}

Status BadRows::add_batch(const client::LogRows& rows, const Error& error) {
  const model::TableBucket& bucket = rows.bucket();
  const ByteView bytes = rows.batch().view();
  return add(fmt::format("{}bucket-{}-offset-{}.log",
                         bucket.partition ? fmt::format("partition-{}-", *bucket.partition) : "",
                         bucket.bucket, rows.first_offset()),
             {fmt::format("the batch at offset {} of bucket {}, with {} rows: {}", rows.first_offset(),
                          bucket.bucket, rows.row_count(), error.message),
              rows.row_count(), Buffer(bytes.begin(), bytes.end())});
}

Status BadRows::probe(const Batch& changes, const RowConsumer& attempt) {
  Status outcome = attempt(changes);
  if (outcome.code() != ErrorCode::kCorruptRecord) return outcome;
  if (const int64_t half = changes->num_rows() / 2; half > 0) {
    STROM_TRY(probe(changes->Slice(0, half), attempt));
    return probe(changes->Slice(half), attempt);
  }
  const uint64_t hash = STROM_TRY(content_hashes(table_, *changes)).front();
  hashes_.insert(hash);
  const RowPlaces place(*changes);
  const std::string at = place.offsets[0] < 0 ? "" : fmt::format(" at offset {}", place.offsets[0]);
  return add(fmt::format("bucket-{}-offset-{}-{:016x}.arrow", place.buckets[0], place.offsets[0], hash),
             {fmt::format("a row{} of bucket {}: {}", at, place.buckets[0], outcome.error().message), 1,
              STROM_TRY(as_arrow_file(*changes))});
}

Result<Batch> BadRows::without_bad_rows(const Batch& changes) const {
  if (hashes_.empty()) return changes;
  const std::vector<uint64_t> hashes = STROM_TRY(content_hashes(table_, *changes));
  return rows_where(changes, [&](size_t row) { return !hashes_.contains(hashes[row]); });
}

int64_t BadRows::rows() const {
  int64_t rows = 0;
  for (const auto& [file, finding] : findings_) rows += finding.rows;
  return rows;
}

std::vector<std::string> BadRows::descriptions() const {
  std::vector<std::string> lines;
  lines.reserve(findings_.size());
  for (const auto& [file, finding] : findings_) lines.push_back(finding.description);
  return lines;
}

Status BadRows::save(async::Disk& disk, const std::string& directory) const {
  if (!findings_.empty()) STROM_TRY(disk.create_directories(directory));
  for (const auto& [file, finding] : findings_)
    STROM_TRY(disk.replace_file(async::join_path(directory, file), finding.content));
  return {};
}

}  // namespace strom::tier

// Offset and time indexes of a segment.
#include <algorithm>

#include "cli/output/listing.h"
#include "log/segment_scan.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

namespace {

// What follows the entries: nothing, or the zeros of a file that was made in full size.
Result<bool> only_zeros_behind(const Source& source, uint64_t position) {
  const Buffer bytes = STROM_TRY(source.disk.read_file(source.path, SIZE_MAX));
  return std::ranges::all_of(ByteView(bytes).subspan(position), [](uint8_t byte) { return byte == 0; });
}

template <class Entry, class Cells>
Result<bool> index(const Source& source, Report& report, std::string_view kind,
                   std::vector<std::string> columns, Cells cells) {
  const auto entries = STROM_TRY(log::read_index<Entry>(source.disk, source.path));
  const uint64_t bytes = entries.size() * Entry::kSize;
  const bool whole = STROM_TRY(only_zeros_behind(source, bytes));
  report.fact("kind", kind);
  report.fact("base_offset", source.log_file ? Json(source.log_file->offset.value) : Json());
  report.begin_list("entries", std::move(columns));
  const int64_t base = source.log_file ? source.log_file->offset.value : 0;
  for (const Entry& entry : entries) report.entry(cells(base, entry));
  report.end_list();
  report.fact("used_bytes", bytes);
  report.fact("damage", whole
                            ? Json()
                            : Json(fmt::format("byte {}: index entry is incomplete or out of order", bytes)));
  return whole;
}

}  // namespace

Result<bool> offset_index(const Source& source, Report& report) {
  return index<log::OffsetEntry>(source, report, "offset index", {"last_offset", "position"},
                                 [](int64_t base, const log::OffsetEntry& entry) -> std::vector<Json> {
                                   return {base + entry.relative_offset, entry.position};
                                 });
}

Result<bool> time_index(const Source& source, Report& report) {
  return index<log::TimeEntry>(source, report, "time index", {"timestamp", "base_offset"},
                               [](int64_t base, const log::TimeEntry& entry) -> std::vector<Json> {
                                 return {json_of(model::Timestamp(entry.timestamp)),
                                         base + entry.relative_offset};
                               });
}

Result<bool> record_times(const Source& source, Report& report) {
  const Buffer bytes = STROM_TRY(source.disk.read_file(source.path, SIZE_MAX));
  const model::Offset base = source.log_file ? source.log_file->offset : model::Offset(0);
  const std::vector<log::TimeSpan> spans = log::decode_time_spans(bytes, base);
  report.fact("kind", "record time index");
  report.fact("base_offset", base.value);
  report.begin_list("entries", {"base_offset", "last_offset", "position", "bytes", "max_record_time"});
  for (const log::TimeSpan& span : spans) {
    const std::vector<Json> cells{span.begin.value, span.end.value - 1, span.begin_position, span.bytes(),
                                  span.max_time.value};
    report.entry(cells);
  }
  report.end_list();
  const size_t unread = bytes.size() - spans.size() * log::kTimeSpanEntryBytes;
  report.fact("damage", unread == 0 ? Json() : Json(fmt::format("{} bytes are no valid entries", unread)));
  return unread == 0;
}

}  // namespace strom::app::dump

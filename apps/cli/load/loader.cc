#include "cli/load/loader.h"

#include "base/display_text.h"

namespace strom::app {

using async::Deadline;

namespace {

constexpr size_t kRowsPerWrite = 2000;
constexpr size_t kBytesPerWrite = size_t{4} << 20;
constexpr uint64_t kRecordsPerFlush = 1'000'000;
constexpr uint64_t kBadRowsShown = 10;
constexpr size_t kLargeRowBytes = size_t{1} << 20;

}  // namespace

Loader::Loader(const InputFile& file, const ColumnMatcher& columns, const client::RowRouter* router,
               const RowWriter& writer, Session& session)
    : file_(file),
      columns_(columns),
      check_(columns, router),
      writer_(writer),
      session_(session),
      pipeline_(writer, session),
      flushed_records_(file.arguments().skip_rows) {
  if (writer.write_block && file.arguments().format == FileFormat::kCsv)
    column_parser_.emplace(ReadContext{columns, file.arguments().read, notices_}, router);
}

std::string Loader::place_text(uint64_t position) const {
  return position == 0 ? file_.name() : fmt::format("{}, {} {}", file_.name(), source_->unit(), position);
}

void Loader::print_warnings() {
  for (; warnings_printed_ < notices_.warnings.size(); ++warnings_printed_) {
    progress_.clear();
    fmt::print(stderr, "warning: {}\n", printable(notices_.warnings[warnings_printed_]));
  }
}

Status Loader::write_pending() {
  PendingRows rows = std::exchange(pending_, {});
  if (Status written = pipeline_.wait(); !written.ok()) {
    notices_.warnings.resize(warnings_printed_);  // They concern rows after the one that was refused.
    return written;
  }
  print_warnings();
  progress_.show(records_, source_->progress());
  if (!rows.places.empty() && !file_.arguments().dry_run) pipeline_.start(std::move(rows));
  return {};
}

Status Loader::flush() {
  return session_.run([&](Deadline until) { return writer_.flush(until); });
}

Result<size_t> Loader::add_to_pending() {
  if (column_parser_) {
    if (!pending_.block) pending_.block = column_parser_->make_block();
    return column_parser_->add_record(*source_, *pending_.block);
  }
  format::RowValue row = STROM_TRY(source_->row());
  const size_t bytes = STROM_TRY(check_.check(row, notices_));
  pending_.rows.push_back(std::move(row));
  return bytes;
}

bool Loader::is_pending_full() const {
  return pending_.bytes >= kBytesPerWrite ||
         (pending_.block ? pending_.block->full() : pending_.rows.size() >= kRowsPerWrite);
}

Status Loader::take_record() {
  const Result<size_t> bytes = add_to_pending();
  if (bytes.ok()) {
    pending_.places.push_back({source_->position(), records_});
    pending_.bytes += *bytes;
    largest_row_bytes_ = std::max(largest_row_bytes_, *bytes);
    ++good_rows_;
    return {};
  }
  if (!file_.arguments().read.skip_bad_rows) return bytes.error();
  if (++bad_rows_ <= kBadRowsShown) {
    notices_.warnings.push_back(
        fmt::format("skipping {}: {}", place_text(source_->position()), bytes.error().message));
  }
  return {};
}

Status Loader::read_all() {
  while (STROM_TRY(source_->advance())) {
    if (text::interrupted()) return Error{ErrorCode::kStorage, "interrupted"};
    if (records_ >= file_.arguments().skip_rows) STROM_TRY(take_record());
    ++records_;
    const bool flush_due = records_ >= flushed_records_ + kRecordsPerFlush;
    // A failed write must end the command even if a pipe stays silent.
    const bool must_wait = flush_due || !source_->ready();
    if (must_wait || is_pending_full()) STROM_TRY(write_pending());
    if (must_wait) STROM_TRY(pipeline_.wait());
    if (!flush_due) continue;
    STROM_TRY(flush());
    flushed_records_ = records_;
  }
  return {};
}

Error Loader::report_failure(const Status& read, const Status& flushed, uint64_t acknowledged) const {
  if (!flushed.ok()) {
    const std::string hint =
        largest_row_bytes_ < kLargeRowBytes
            ? ""
            : fmt::format("; a row of {} bytes may exceed the server's netty.server.max-request-size",
                          largest_row_bytes_);
    return make_error(flushed.code(),
                      "{}{}. {} rows were acknowledged as {}, and more may be stored. Only the first {} rows "
                      "of {} are certainly complete",
                      flushed.error().message, hint, acknowledged, writer_.done, flushed_records_,
                      file_.name());
  }
  const RecordPlace place = pipeline_.failed_at().value_or(RecordPlace{source_->position(), records_});
  std::string message = fmt::format("{}: {}", place_text(place.position), read.error().message);
  if (file_.arguments().dry_run) return {read.code(), message};
  message += fmt::format(". The {} rows before it were {}", acknowledged, writer_.done);
  if (place.record > acknowledged || text::interrupted())
    message +=
        fmt::format("; resume with --skip-rows {}", std::max(place.record, file_.arguments().skip_rows));
  return {read.code(), message};
}

Status Loader::run() {
  text::catch_interrupts();
  auto source = file_.read(columns_, notices_);
  Status read = source.ok() ? Status() : source.error();
  Status flushed;
  if (read.ok()) {
    source_ = *std::move(source);
    read = read_all();
    // The rows before a bad one are stored, so that the load can be resumed from it.
    Status written = write_pending();
    if (written.ok()) written = pipeline_.wait();
    if (!written.ok()) read = std::move(written);
    flushed = flush();
  }
  session_.run([&](Deadline) { return writer_.close(); });
  if (source_ == nullptr) return make_error(read.code(), "{}: {}", file_.name(), read.error().message);
  if (read.ok() && flushed.ok() && good_rows_ > 0) columns_.note_unsupplied(notices_);
  if (notices_.rounded_time) notices_.warnings.emplace_back(kRoundedTimeWarning);
  if (notices_.empty_rows_kept > 0) {
    notices_.warnings.push_back(fmt::format(
        "{} rows have only empty fields and count as rows of nulls; use --skip-empty-rows to leave them out",
        notices_.empty_rows_kept));
  }
  if (read.ok() && records_ < file_.arguments().skip_rows) {
    notices_.warnings.push_back(
        fmt::format("--skip-rows {} is beyond the end of {}, which has {} rows; resume with the same input",
                    file_.arguments().skip_rows, file_.name(), records_));
  }
  print_warnings();
  progress_.clear();
  const uint64_t acknowledged = writer_.totals().rows_written;
  if (!read.ok() || !flushed.ok()) return report_failure(read, flushed, acknowledged);
  std::string summary = file_.arguments().dry_run
                            ? fmt::format("{} rows can be {} {}", good_rows_, writer_.done, writer_.where)
                            : fmt::format("{} rows {} {}", acknowledged, writer_.done, writer_.where);
  if (bad_rows_ > 0) summary += fmt::format(", {} bad rows skipped", bad_rows_);
  if (notices_.empty_rows_skipped > 0)
    summary += fmt::format(", {} empty rows skipped", notices_.empty_rows_skipped);
  fmt::print(stderr, "{}\n", summary);
  return {};
}

}  // namespace strom::app

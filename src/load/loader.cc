#include "load/loader.h"

#include "base/display_text.h"
#include "load/load_hook.h"

namespace strom::load {

using async::Deadline;

namespace {

constexpr size_t kRowsPerWrite = 2000;
constexpr size_t kBytesPerWrite = size_t{4} << 20;
constexpr uint64_t kRecordsPerFlush = 1'000'000;
constexpr uint64_t kBadRowsShown = 10;
constexpr size_t kLargeRowBytes = size_t{1} << 20;

}  // namespace

Loader::Loader(InputSet input, const ColumnMatcher& columns, const client::RowRouter* router,
               const RowWriter& writer, admin::Session& session)
    : input_(std::move(input)),
      hook_(input_.arguments().hook),
      embedded_(hook_ != nullptr && hook_->is_embedded()),
      columns_(columns),
      check_(columns, router),
      writer_(writer),
      session_(session),
      pipeline_(writer, session),
      flushed_records_(input_.arguments().skip_rows) {
  const bool shows_rows = hook_ != nullptr && hook_->see_row;
  if (writer.write_block && !shows_rows && input_.has_format(FileFormat::kCsv))
    column_parser_.emplace(ReadContext{columns, input_.arguments().read, notices_}, router);
}

bool Loader::is_cancelled() const { return embedded_ && *hook_->cancelled; }

std::string Loader::place_text(const RecordPlace& place) const {
  return input_.place_text(place.file_index, place.position);
}

// A count over several files is hard to verify, so the user is told where it ends.
void Loader::note_skipping() {
  if (embedded_) return;
  if (records_ % kRecordsPerProgress == 0) progress_.show(records_, source_->progress());
  if (records_ == 0 || records_ < input_.arguments().skip_rows || input_.is_single_file()) return;
  progress_.clear();
  fmt::print(stderr, "resuming at {}\n", place_text(current_place()));
}

void Loader::print_warnings() {
  if (embedded_) warnings_printed_ = notices_.warnings.size();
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
  if (!embedded_) progress_.show(records_, source_->progress());
  if (!rows.places.empty() && !input_.arguments().dry_run && !is_cancelled())
    pipeline_.start(std::move(rows));
  return {};
}

Status Loader::flush() {
  // A flush would end batches where the request's repetition does not.
  if (is_cancelled()) return Error{ErrorCode::kNetwork, "the server is shutting down"};
  return session_.run([&](Deadline until) { return writer_.flush(until); });
}

Result<size_t> Loader::add_to_pending() {
  if (column_parser_) {
    if (!pending_.block) pending_.block = column_parser_->make_block();
    return column_parser_->add_record(*source_, *pending_.block);
  }
  format::RowValue row = STROM_TRY(source_->row());
  const size_t bytes = STROM_TRY(check_.check(row, notices_));
  if (hook_ != nullptr && hook_->see_row) hook_->see_row(row, columns_.schema());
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
    pending_.places.push_back(current_place());
    pending_.bytes += *bytes;
    largest_row_bytes_ = std::max(largest_row_bytes_, *bytes);
    ++good_rows_;
    return {};
  }
  if (!input_.arguments().read.skip_bad_rows) return bytes.error();
  notices_.misfit.reset();
  if (++bad_rows_ <= kBadRowsShown) {
    notices_.warnings.push_back(
        fmt::format("skipping {}: {}", place_text(current_place()), bytes.error().message));
  }
  return {};
}

Status Loader::read_all() {
  while (STROM_TRY(source_->advance())) {
    if (text::interrupted() || is_cancelled()) return Error{ErrorCode::kStorage, "interrupted"};
    if (records_ <= input_.arguments().skip_rows) note_skipping();
    if (records_ >= input_.arguments().skip_rows) STROM_TRY(take_record());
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

void Loader::report_to(LoadHook& hook, const Status& read, const Status& flushed) const {
  hook.warnings.insert(hook.warnings.end(), notices_.warnings.begin(), notices_.warnings.end());
  hook.acknowledged = writer_.totals().rows_written;
  hook.valid_rows = good_rows_;
  hook.skipped_rows = bad_rows_ + notices_.empty_rows_skipped + notices_.headers_skipped;
  hook.write_failed = !flushed.ok();
  if (read.ok() || hook.write_failed) return;
  const RecordPlace place = pipeline_.failed_at().value_or(current_place());
  hook.stopped_row = std::max(place.record, input_.arguments().skip_rows) + 1;
  if (input_.is_text() && place.position > 0) hook.stopped_line = place.position;
}

// `resume_at` is the number of records that a repetition must skip.
std::string Loader::evolve_advice(uint64_t resume_at) const {
  if (!input_.arguments().offers_evolve() || !notices_.misfit || pipeline_.failed_at()) return "";
  return fmt::format(". To let the table's columns follow the input, use --evolve{}",
                     resume_at > 0 ? fmt::format(" --skip-rows {}", resume_at) : "");
}

Error Loader::report_failure(const Status& read, const Status& flushed, uint64_t acknowledged) const {
  if (!flushed.ok()) {
    const std::string hint =
        largest_row_bytes_ < kLargeRowBytes
            ? ""
            : fmt::format("; a row of {} bytes may exceed the server's netty.server.max-request-size",
                          largest_row_bytes_);
    return reword(
        flushed.error(),
        "{}{}. {} acknowledged as {}, and more may be stored. Only the first {} of {} {} certainly complete",
        flushed.error().message, hint,
        quantity_of(acknowledged, "row") + (acknowledged == 1 ? " was" : " were"), writer_.done,
        quantity_of(flushed_records_, "row"), input_.name(), flushed_records_ == 1 ? "is" : "are");
  }
  const RecordPlace place = pipeline_.failed_at().value_or(current_place());
  std::string message = fmt::format("{}: {}", place_text(place), read.error().message);
  if (input_.arguments().dry_run) return {read.code(), message + evolve_advice(input_.arguments().skip_rows)};
  message += fmt::format(". The {} before it {} {}", quantity_of(acknowledged, "row"),
                         acknowledged == 1 ? "was" : "were", writer_.done);
  const size_t files = input_.members().size();
  if (files > 1) message += fmt::format(", which completes {} of {} files", place.file_index, files);
  if (place.record > acknowledged || text::interrupted() || (files > 1 && place.record > 0))
    message += fmt::format("; resume with {}--skip-rows {}", files > 1 ? "the same files and " : "",
                           std::max(place.record, input_.arguments().skip_rows));
  return {read.code(), message + evolve_advice(std::max(place.record, input_.arguments().skip_rows))};
}

void Loader::print_summary(uint64_t acknowledged) const {
  std::string summary =
      input_.arguments().dry_run
          ? fmt::format("{} can be {} {}", quantity_of(good_rows_, "row"), writer_.done, writer_.where)
          : fmt::format("{} {} {}", quantity_of(acknowledged, "row"), writer_.done, writer_.where);
  if (!input_.is_single_file())
    summary += fmt::format(", {} read", quantity_of(input_.members().size(), "file"));
  if (bad_rows_ > 0) summary += fmt::format(", {} skipped", quantity_of(bad_rows_, "bad row"));
  if (notices_.empty_rows_skipped > 0)
    summary += fmt::format(", {} skipped", quantity_of(notices_.empty_rows_skipped, "empty row"));
  if (notices_.headers_skipped > 0)
    summary += fmt::format(", {} skipped", quantity_of(notices_.headers_skipped, "repeated header"));
  fmt::print(stderr, "{}\n", summary);
}

Status Loader::run() {
  if (!embedded_) text::catch_interrupts();
  auto source = input_.read(columns_, notices_);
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
  if (source_ == nullptr)
    return reword(read.error(), "{}: {}{}", input_.name(), read.error().message,
                  evolve_advice(input_.arguments().skip_rows));
  if (read.ok() && flushed.ok() && good_rows_ > 0) columns_.note_unsupplied(notices_);
  notices_.warn_of_changed_values(input_.arguments().offers_evolve());
  if (notices_.empty_rows_kept > 0) {
    notices_.warnings.push_back(fmt::format(
        "{} {}; use --skip-empty-rows to leave out such rows", quantity_of(notices_.empty_rows_kept, "row"),
        notices_.empty_rows_kept == 1 ? "has only empty fields and counts as a row of nulls"
                                      : "have only empty fields and count as rows of nulls"));
  }
  if (read.ok() && records_ < input_.arguments().skip_rows) {
    notices_.warnings.push_back(
        fmt::format("--skip-rows {} is beyond the end of {}, which has {}; resume with the same input",
                    input_.arguments().skip_rows, input_.name(), quantity_of(records_, "row")));
  }
  print_warnings();
  progress_.clear();
  const uint64_t acknowledged = writer_.totals().rows_written;
  if (hook_ != nullptr) report_to(*hook_, read, flushed);
  if (!read.ok() || !flushed.ok()) return report_failure(read, flushed, acknowledged);
  if (!embedded_) print_summary(acknowledged);
  return {};
}

}  // namespace strom::load

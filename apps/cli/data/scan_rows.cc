#include "cli/data/scan_rows.h"

#include <unistd.h>

#include "cli/data/scan_group.h"
#include "cli/data/topic_view.h"
#include "model/topic.h"
#include "text/progress.h"

namespace strom::app {

using async::Deadline;
using async::Task;
using client::KvScanner;
using client::LogScanner;
using format::RowValue;

const char* change_text(format::ChangeType change) {
  switch (change) {
    case format::ChangeType::kAppendOnly:
    case format::ChangeType::kInsert:
      return "insert";
    case format::ChangeType::kUpdateBefore:
      return "update_before";
    case format::ChangeType::kUpdateAfter:
      return "update_after";
    case format::ChangeType::kDelete:
      return "delete";
  }
  return "";
}

namespace {

// The column of the same name and values that Fluss's Flink connector has in the table `name$changelog`.
constexpr std::string_view kChangeColumn = "_change_type";

// What is known after a poll; asked on the loop, where the scanner lives.
template <class Batch>
struct Step {
  std::vector<Batch> batches;
  bool finished = false;
  bool moved = false;  // rows were read, or left out since they can't match
  double done = 0;
};

Task<Result<Step<client::LogRows>>> next_step(LogScanner* scanner, Deadline deadline) {
  const int64_t left = scanner->left();
  Step<client::LogRows> step{.batches = STROM_CO_TRY(co_await scanner->poll(deadline))};
  step.finished = scanner->finished();
  step.moved = !step.batches.empty() || scanner->left() < left;
  step.done = scanner->done();
  co_return step;
}

Task<Result<Step<client::KvRows>>> next_step(KvScanner* scanner, Deadline deadline) {
  Step<client::KvRows> step{.batches = STROM_CO_TRY(co_await scanner->poll(deadline))};
  step.finished = scanner->finished();
  step.moved = !step.batches.empty();
  step.done = scanner->done();
  co_return step;
}

Result<std::vector<RowValue>> rows_of(const client::LogRows& batch, const PrintOptions& options) {
  if (!options.changes) return batch.decode();
  std::vector<RowValue> rows;
  for (client::ChangedRow& changed : STROM_TRY(batch.decode_changes())) {
    changed.row.fields.insert(changed.row.fields.begin(), format::Value(change_text(changed.change)));
    rows.push_back(std::move(changed.row));
  }
  return rows;
}

Result<std::vector<RowValue>> rows_of(const client::KvRows& batch, const PrintOptions&) {
  return batch.decode();
}

template <class Scanner>
Error timeout_reason(const Scanner& scanner) {
  if constexpr (requires { scanner.retrying(); }) {
    if (auto error = scanner.retrying()) return *error;
  }
  return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the servers; raise --timeout");
}

// Takes a topic's columns or the fields of its row, which may follow the change type.
template <class T>
std::vector<T> printed_of(std::vector<T> all, const PrintOptions& options) {
  if (options.columns.empty()) return all;
  const size_t first = options.changes ? 1 : 0;
  std::vector<T> printed(all.begin(), all.begin() + static_cast<ptrdiff_t>(first));
  for (const std::string& name : options.columns)
    printed.push_back(all[first + *model::topic_schema().index_of(name)]);
  return printed;
}

// Keeps the first `limit` rows that match, and returns how many rows that has taken.
size_t keep_matching(std::vector<RowValue>& rows, const PrintOptions& options, uint64_t limit) {
  if (options.view == nullptr || !options.view->filters()) {
    rows.resize(std::min<uint64_t>(rows.size(), limit));
    return rows.size();
  }
  std::vector<RowValue> kept;
  size_t taken = 0;
  for (; taken < rows.size() && kept.size() < limit; ++taken) {
    std::vector<format::Value>& fields = rows[taken].fields;
    if (options.view->matches(std::span(fields).last(text::kRecordColumns)))
      kept.push_back({printed_of(std::move(fields), options)});
  }
  rows = std::move(kept);
  return taken;
}

// Writes up to `left` rows, and subtracts them.
template <class Batch>
Status write_batches(const std::vector<Batch>& batches, RowSink& sink, const PrintOptions& options,
                     uint64_t& left, ScanGroup* group) {
  for (const Batch& batch : batches) {
    std::vector<RowValue> rows;
    if (left > 0) rows = STROM_TRY(rows_of(batch, options));
    [[maybe_unused]] const size_t count = rows.size();
    [[maybe_unused]] const size_t taken = keep_matching(rows, options, left);
    if constexpr (std::is_same_v<Batch, client::LogRows>) {
      if ((left == 0 || taken < count) && group != nullptr) STROM_TRY(group->keep_unread(batch, taken));
    }
    left -= rows.size();
    if (!rows.empty()) STROM_TRY(sink.write(std::move(rows)));
  }
  if (options.view != nullptr && options.follow) options.view->warn();
  return {};
}

template <class Scanner>
Status copy_rows(Scanner& scanner, RowSink& sink, const PrintOptions& options, Session& session,
                 ScanGroup* group = nullptr) {
  text::Progress progress("read");
  const bool show_progress = ::isatty(STDOUT_FILENO) != 1;
  const uint64_t limit = options.limit == 0 ? UINT64_MAX : options.limit;
  uint64_t left = limit;
  while (left > 0) {
    const auto step = STROM_TRY(session.run([&](Deadline until) {
      // The last rows before a pause are committed without waiting for further ones.
      if (group != nullptr && options.follow)
        until = until.earlier(session.connection().loop().now() + ScanGroup::kCommitInterval);
      return next_step(&scanner, until);
    }));
    if (!step.moved && !step.finished && !options.follow) {
      return session.run([&](Deadline) { return async::ready(timeout_reason(scanner)); });
    }
    STROM_TRY(write_batches(step.batches, sink, options, left, group));
    if constexpr (std::is_same_v<Scanner, LogScanner>) {
      // An Arrow file is unreadable until its footer is written.
      if (group != nullptr && group->is_due() && options.output != RowOutput::kArrow)
        STROM_TRY(group->commit(scanner));
    }
    if (show_progress) progress.show(limit - left, options.follow ? std::nullopt : std::optional(step.done));
    if (step.finished) break;
  }
  return sink.finish();
}

}  // namespace

Status print_rows(LogScanner& scanner, const PrintOptions& options, Session& session, ScanGroup* group) {
  std::vector<model::Column> columns = scanner.columns();
  if (options.changes) {
    columns.insert(columns.begin(),
                   model::Column{std::string(kChangeColumn), model::DataType::string().not_null()});
  }
  columns = printed_of(std::move(columns), options);
  const auto sink = options.view != nullptr && options.view->decodes() ? options.view->open_sink(columns)
                                                                       : open_sink(options.output, columns);
  STROM_TRY(copy_rows(scanner, *sink, options, session, group));
  return group != nullptr ? group->commit(scanner) : Status();
}

Status print_rows(KvScanner& scanner, const PrintOptions& options, Session& session) {
  return copy_rows(scanner, *open_sink(options.output, scanner.columns()), options, session);
}

}  // namespace strom::app

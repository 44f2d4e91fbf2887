#include "sql/write/table_writer.h"

#include "client/append_writer.h"
#include "client/upsert_writer.h"
#include "sql/query_errors.h"

namespace strom::sql {

using async::Deadline;
using async::Task;

namespace {

// How long a cancelled statement waits for its buffered rows. The buffer is small enough for that to suffice.
constexpr Millis kCancelGrace{1500};
constexpr size_t kWriteBufferBytes = size_t{16} << 20;

Error with_remark(Error error, std::string_view remark) {
  // DuckDB's messages may end with a line that points into the query.
  error.message += error.message.contains('\n') ? "\n" : "; ";
  error.message += remark;
  return error;
}

}  // namespace

TableWriter::TableWriter(const WriteControl& control, const WritePlan& plan)
    : control_(control), plan_(plan), current_(control, plan) {}

TableWriter::~TableWriter() {
  if (appender_ != nullptr || upserter_ != nullptr)
    async::run_blocking(control_.source.connection.loop(), [this] { return close(); });
}

Task<Status> TableWriter::connect(Deadline deadline) {
  const model::TableInfo& table = plan_.table;
  client::Connection& connection = control_.source.connection;
  client::WriterOptions options{.memory_bytes = kWriteBufferBytes,
                                .create_partitions = plan_.action == WritePlan::Action::kInsert};
  options.on_batch = [counter = control_.acknowledged](const client::WrittenBatch& batch) {
    if (counter != nullptr) *counter += batch.rows;
  };
  if (table.has_primary_key()) {
    client::UpsertOptions upsert{plan_.partial, plan_.overwrite, std::move(options)};
    upserter_ = STROM_CO_TRY(
        co_await client::UpsertWriter::open(connection, table.path, std::move(upsert), deadline));
  } else {
    appender_ = STROM_CO_TRY(
        co_await client::AppendWriter::open(connection, table.path, std::move(options), deadline));
  }
  const model::TableInfo& opened = upserter_ != nullptr ? upserter_->table() : appender_->table();
  if (opened.table_id == table.table_id && opened.schema_id == table.schema_id) co_return Status();
  co_return make_error(kQueryFailed, "table {} was altered or recreated during the statement", table.path);
}

Task<Status> TableWriter::send(TableRows rows, Deadline deadline) {
  if (appender_ != nullptr) return appender_->append_rows(std::move(rows), deadline);
  if (plan_.action == WritePlan::Action::kDelete) return upserter_->remove_rows(std::move(rows), deadline);
  return upserter_->upsert_rows(std::move(rows), deadline);
}

Task<void> TableWriter::close() {
  client::WriterTotals totals;
  if (appender_ != nullptr) {
    co_await appender_->close();
    totals = appender_->totals();
  } else if (upserter_ != nullptr) {
    co_await upserter_->close();
    totals = upserter_->totals();
  }
  taken_ = static_cast<int64_t>(totals.rows_taken);
  written_ = static_cast<int64_t>(totals.rows_written);
  appender_.reset();
  upserter_.reset();
}

Status TableWriter::open() {
  return control_.run([this](Deadline until) { return connect(until); });
}

Status TableWriter::write(TableRows rows) {
  STROM_CHECK(appender_ != nullptr || upserter_ != nullptr, "the writer is not open");
  STROM_TRY(control_.check_running());
  STROM_TRY(current_.copy_kept_columns(rows));
  return control_.run([&](Deadline until) { return send(std::move(rows), until); });
}

WriteOutcome TableWriter::finish(const Status& so_far) {
  Status status = so_far;
  if (appender_ != nullptr || upserter_ != nullptr) {
    const Status flushed = control_.run(
        [this](Deadline until) {
          return appender_ != nullptr ? appender_->flush(until) : upserter_->flush(until);
        },
        kCancelGrace);
    if (status.ok()) status = flushed;
  }
  async::run_blocking(control_.source.connection.loop(), [this] { return close(); });
  STROM_CHECK(written_ <= taken_ && (!status.ok() || written_ == taken_), "{} of {} rows were acknowledged",
              written_, taken_);
  if (status.ok()) return {written_};
  if (taken_ == 0) return {0, before_any_row(status.error())};
  std::string remark = fmt::format("{} {} acknowledged", written_, written_ == 1 ? "row was" : "rows were");
  remark += taken_ == written_ ? ", and no others were written"
                               : fmt::format(", and up to {} more may be written", taken_ - written_);
  return {written_, with_remark(status.error(), remark)};
}

Error before_any_row(Error error) { return with_remark(std::move(error), "no rows were written"); }

}  // namespace strom::sql

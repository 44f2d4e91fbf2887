#include "sql/write/table_writer.h"

#include "client/admin.h"
#include "client/append_writer.h"
#include "client/upsert_writer.h"
#include "sql/query_errors.h"
#include "sql/write/completing_writer.h"

namespace strom::sql {

using async::Deadline;
using async::Task;

namespace {

// From this version of STROM_PUT_IF on, a server takes partial updates beside NOT NULL columns in tables with
// sequence groups or aggregation.
constexpr rpc::ApiVersion kKeepsColumnsBesideNotNull = 1;
constexpr async::Duration kVersionProbeTimeout = std::chrono::seconds(1);

// An unreachable server counts as a current one. If it is older, it refuses the write.
Task<bool> leaders_keep_columns(client::Connection& connection, Deadline deadline) {
  const auto servers = co_await client::Admin(connection).servers(connection.attempt(deadline));
  if (!servers.ok()) co_return true;
  for (const client::ServerNode& server : servers->tablet_servers) {
    const auto channel = co_await connection.metadata().server(
        server.id, deadline.earlier(connection.loop().now() + kVersionProbeTimeout));
    if (!channel.ok()) continue;
    const auto version = (*channel)->highest_version(rpc::ApiKey::kPutIf);
    if (!version.ok() || *version < kKeepsColumnsBesideNotNull) co_return false;
  }
  co_return true;
}

Error with_remark(Error error, std::string_view remark) {
  // DuckDB's messages may end with a line that points into the query.
  error.message += error.message.contains('\n') ? "\n" : "; ";
  error.message += remark;
  return error;
}

}  // namespace

TableWriter::TableWriter(const WriteControl& control, const WritePlan& plan)
    : control_(control), plan_(plan), current_(control, plan, plan.copied) {
  STROM_CHECK(plan.action == WritePlan::Action::kInsert, "other writes are conditional");
  options_.memory_bytes = kWriteBufferBytes;
  options_.step_timeout = [this] { return control_.source.timeout; };
}

TableWriter::~TableWriter() {
  if (appender_ != nullptr || upserter_ != nullptr)
    async::run_blocking(control_.source.connection.loop(), [this] { return close(); });
}

Task<Status> TableWriter::connect(Deadline deadline) {
  const model::TableInfo& table = plan_.table;
  client::Connection& connection = control_.source.connection;
  client::WriterOptions options = options_;
  options.on_batch = [counter = control_.acknowledged](const client::WrittenBatch& batch) {
    if (counter != nullptr) *counter += batch.rows;
  };
  if (table.has_primary_key()) {
    client::UpsertOptions upsert{plan_.partial, plan_.overwrite, std::move(options)};
    copies_ = !plan_.copied.empty();
    if (copies_ && !CompletingWriter::suits(plan_) && co_await leaders_keep_columns(connection, deadline)) {
      copies_ = false;
      for (const size_t position : plan_.given)
        upsert.columns.push_back(table.schema.columns()[position].name);
    }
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
  if (CompletingWriter::suits(plan_)) {
    auto completer = std::make_unique<CompletingWriter>(control_, plan_);
    if (STROM_TRY(completer->open(options_))) {
      completer_ = std::move(completer);
      return {};
    }
  }
  const bool has_warned = copies_;
  STROM_TRY(control_.run([this](Deadline until) { return connect(until); }));
  if (copies_ && !has_warned && control_.source.warn) {
    control_.source.warn(
        fmt::format("a server of {} is Fluss or an older Strom and cannot keep the omitted columns, so the "
                    "statement may overwrite concurrent changes",
                    plan_.table.path));
  }
  return {};
}

Status TableWriter::fit(const client::WriteCheck& check) {
  const client::WriterOptions before = std::exchange(options_, check.fitted(options_));
  if (options_.batch_bytes == before.batch_bytes && options_.request_bytes == before.request_bytes) return {};
  if (const WriteOutcome closed = finish({}); !closed.status.ok()) return closed.status;
  return open();
}

Status TableWriter::copy_kept_columns(TableRows& rows) {
  if (!copies_) return {};
  CurrentRows::Found found = STROM_TRY(current_.find_rows(rows));
  for (size_t i = 0; i < rows.size(); ++i) {
    for (size_t column = 0; found[i] && column < plan_.copied.size(); ++column)
      rows[i].fields[plan_.copied[column]] = std::move(found[i]->fields[column]);
  }
  return {};
}

Status TableWriter::write(TableRows rows) {
  if (completer_ != nullptr) return completer_->write(std::move(rows));
  STROM_CHECK(appender_ != nullptr || upserter_ != nullptr, "the writer is not open");
  STROM_TRY(control_.check_running());
  STROM_TRY(copy_kept_columns(rows));
  return control_.run([&](Deadline until) { return send(std::move(rows), until); });
}

WriteOutcome TableWriter::finish(const Status& so_far) {
  if (completer_ != nullptr) return std::exchange(completer_, nullptr)->finish(so_far);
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
  return outcome_of_write(status, written_, taken_ - written_);
}

Result<client::WriteCheck> open_write_check(const WriteControl& control, const model::TableInfo& table) {
  const Result<size_t> limit = control.source.ask([&](client::Admin&, Deadline until) {
    return client::WriteCheck::request_limit(control.source.connection, table.path, until);
  });
  if (!limit.ok()) return write_failure(limit.error());
  auto check = client::WriteCheck::make(table, *limit);
  if (!check.ok()) return Error{kQueryInvalid, check.error().message};
  return check;
}

WriteOutcome outcome_of_write(const Status& status, int64_t written, int64_t unknown) {
  STROM_CHECK(unknown == 0 || (unknown > 0 && !status.ok()), "{} of {} rows were acknowledged", written,
              written + unknown);
  if (status.ok()) return {written};
  if (written + unknown == 0) return {0, before_any_row(status.error()), status};
  std::string remark = fmt::format("{} {} acknowledged", written, written == 1 ? "row was" : "rows were");
  remark += unknown == 0 ? ", and no others were written"
                         : fmt::format(", and up to {} more may be written", unknown);
  return {written, with_remark(status.error(), remark), status};
}

Error before_any_row(Error error) { return with_remark(std::move(error), "no rows were written"); }

}  // namespace strom::sql

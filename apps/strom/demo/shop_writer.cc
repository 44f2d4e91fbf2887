#include "strom/demo/shop_writer.h"

#include "base/quantity.h"
#include "text/byte_stream.h"

namespace strom::app::demo {

using async::Deadline;

namespace {

// A flush that takes this long is reported, and a stop request ends it.
constexpr auto kSlowFlush = std::chrono::seconds(2);

Status check_same_table(const model::TableInfo& opened, const model::TableInfo& checked) {
  if (opened.table_id == checked.table_id) return {};
  return make_error(ErrorCode::kTableNotExist, "table {} was replaced while the demo started", checked.path);
}

}  // namespace

ShopWriter::~ShopWriter() {
  for (const auto& writer : keyed_) {
    if (writer != nullptr) session_.run([&](Deadline) { return writer->close(); });
  }
  if (page_views_ != nullptr) session_.run([&](Deadline) { return page_views_->close(); });
}

Status ShopWriter::open(const Tables& tables, Millis timeout) {
  timeout_ = timeout;
  const client::WriterOptions options{.delivery_timeout = timeout};
  client::Connection& connection = session_.connection();
  for (const Table table : {kCustomers, kProducts, kOrders}) {
    keyed_[table] = STROM_TRY(session_.run([&](Deadline until) {
      return client::UpsertWriter::open(connection, tables[table].path, {.writer = options}, until);
    }));
    STROM_TRY(check_same_table(keyed_[table]->table(), tables[table]));
  }
  page_views_ = STROM_TRY(session_.run([&](Deadline until) {
    return client::AppendWriter::open(connection, tables[kPageViews].path, options, until);
  }));
  return check_same_table(page_views_->table(), tables[kPageViews]);
}

async::Task<Status> ShopWriter::send(Table table, std::vector<Change> changes, Deadline deadline) {
  const model::TableInfo& target = table == kPageViews ? page_views_->table() : keyed_[table]->table();
  for (Change& change : changes) {
    change.row.fields.resize(target.schema.columns().size());  // columns that a user added are null
    if (table == kPageViews) {
      STROM_CO_TRY(co_await page_views_->append(std::move(change.row), deadline));
    } else if (change.is_delete) {
      STROM_CO_TRY(co_await keyed_[table]->remove(std::move(change.row), deadline));
    } else {
      STROM_CO_TRY(co_await keyed_[table]->upsert(std::move(change.row), deadline));
    }
  }
  co_return Status();
}

// The writer retries until its delivery timeout, and then fails with the cause.
Status ShopWriter::flush(Table table) {
  for (bool reported = false;; reported = true) {
    const auto start = std::chrono::steady_clock::now();
    Status flushed = session_.run([&](Deadline) {
      const Deadline until = Deadline::after(session_.connection().loop(), kSlowFlush);
      return table == kPageViews ? page_views_->flush(until) : keyed_[table]->flush(until);
    });
    if (flushed.ok() && reported) fmt::print(stderr, "note: the server is responding again\n");
    // A writer that has failed with a timeout returns at once, unlike a flush that is still waiting.
    const bool waiting = flushed.code() == ErrorCode::kRequestTimeOut &&
                         std::chrono::steady_clock::now() - start >= kSlowFlush / 2;
    if (!waiting || (reported && text::interrupted())) return flushed;
    if (reported) continue;
    clear_progress();
    fmt::print(stderr, "warning: the server is not acknowledging writes; retrying for up to {} (--timeout)\n",
               format_duration(timeout_));
  }
}

Status ShopWriter::write(std::vector<Change> changes) {
  PerTable<std::vector<Change>> grouped;
  for (Change& change : changes) grouped[change.table].push_back(std::move(change));
  for (const Table table : kTables) {
    const size_t rows = grouped[table].size();
    if (rows == 0) continue;
    STROM_TRY(session_.run([&](Deadline until) { return send(table, std::move(grouped[table]), until); }));
    STROM_TRY(flush(table));
    acknowledged_[table] += rows;
    live_rows_ += progress_ ? rows : 0;
  }
  if (progress_) progress_->show(live_rows_, std::nullopt);
  return {};
}

}  // namespace strom::app::demo

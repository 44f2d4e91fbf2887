#include "sql/write/completing_writer.h"

#include <unordered_map>
#include <unordered_set>

#include "base/contains.h"
#include "client/conditional_writer.h"
#include "format/row/row_codec.h"
#include "model/sequence_groups.h"
#include "sql/query_errors.h"
#include "sql/write/table_writer.h"

namespace strom::sql {

using async::Deadline;
using async::Task;
using format::RowValue;

namespace {

// A version that is copied, or part of the key, is never below the stored one.
std::optional<size_t> given_version(const WritePlan& plan) {
  const model::TableInfo& table = plan.table;
  if (table.options.merge_engine != model::MergeEngine::kVersioned) return std::nullopt;
  const auto version = table.schema.index_of(table.options.merge_version_column.value_or(""));
  if (!version || !contains(plan.given, *version) || contains(plan.key, *version)) return std::nullopt;
  return version;
}

std::vector<size_t> copied_and(const WritePlan& plan, std::optional<size_t> version) {
  std::vector<size_t> positions = plan.copied;
  if (version) positions.push_back(*version);
  return positions;
}

}  // namespace

bool CompletingWriter::suits(const WritePlan& plan) {
  const auto engine = plan.table.options.merge_engine;
  return !plan.copied.empty() && (!engine || engine == model::MergeEngine::kVersioned) &&
         !plan.table.properties.contains(model::kSequenceGroupsKey);
}

CompletingWriter::CompletingWriter(const WriteControl& control, const WritePlan& plan)
    : control_(control),
      plan_(plan),
      version_(given_version(plan)),
      current_(control, plan, copied_and(plan, version_)) {
  const std::vector<model::Column>& columns = plan.table.schema.columns();
  std::vector<model::DataField> key;
  key.reserve(plan.key.size());
  for (const size_t position : plan.key) key.push_back({columns[position].name, columns[position].type});
  key_type_ = model::DataType::row(std::move(key));
}

CompletingWriter::~CompletingWriter() {
  if (writer_ != nullptr)
    async::run_blocking(control_.source.connection.loop(), [this] { return writer_->close(); });
}

Task<Status> CompletingWriter::connect(client::WriterOptions writer, Deadline deadline) {
  const model::TableInfo& table = plan_.table;
  client::ConditionalOptions options{.allow_unchecked = true, .writer = std::move(writer)};
  for (const size_t position : plan_.copied) options.checked.push_back(table.schema.columns()[position].name);
  writer_ = STROM_CO_TRY(co_await client::ConditionalWriter::open(control_.source.connection, table.path,
                                                                  std::move(options), deadline));
  if (writer_->table().table_id == table.table_id && writer_->table().schema_id == table.schema_id)
    co_return Status();
  co_return make_error(kQueryFailed, "table {} was altered or recreated during the statement", table.path);
}

Result<bool> CompletingWriter::open(const client::WriterOptions& options) {
  STROM_TRY(control_.run([&](Deadline until) { return connect(options, until); }));
  return writer_->is_supported();
}

Result<std::string> CompletingWriter::encoded_key(const RowValue& key) const {
  return to_string(ByteView(STROM_TRY(format::encode_row(format::RowFormat::kCompacted, key_type_, key))));
}

bool CompletingWriter::is_outdated(const RowValue& row, const RowValue& stored) const {
  if (!version_) return false;
  const format::Value& before = stored.fields[plan_.copied.size()];
  const format::Value& after = row.fields[*version_];
  return !before.is_null() && (after.is_null() || std::is_lt(format::sql_order(after, before)));
}

// No write may be in flight.
void CompletingWriter::report() {
  const int64_t written = static_cast<int64_t>(writer_->totals().applied) + outdated_;
  const int64_t added = written - std::exchange(reported_, written);
  if (control_.acknowledged != nullptr) *control_.acknowledged += added;
}

// Returns the rows that the leaders have skipped.
Result<TableRows> CompletingWriter::attempt(TableRows rows, bool is_retry) {
  CurrentRows::Found found = STROM_TRY(current_.find_rows(rows));
  std::vector<client::ConditionalChange> changes;
  TableRows sent;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (is_retry && found[i] && is_outdated(rows[i], *found[i])) {
      ++outdated_;
      continue;
    }
    RowValue whole = rows[i];
    if (found[i]) {
      found[i]->fields.resize(plan_.copied.size());
      for (size_t column = 0; column < plan_.copied.size(); ++column)
        whole.fields[plan_.copied[column]] = found[i]->fields[column];
    }
    changes.push_back({std::move(whole), std::move(found[i])});
    sent.push_back(std::move(rows[i]));
  }
  STROM_TRY(control_.run([&](Deadline until) { return writer_->write_all(std::move(changes), until); }));
  STROM_TRY(control_.run([&](Deadline until) { return writer_->flush(until); }));
  report();
  std::unordered_set<std::string> skipped;
  for (const RowValue& key : writer_->take_skipped()) skipped.insert(STROM_TRY(encoded_key(key)));
  TableRows left;
  for (size_t i = 0; i < sent.size() && !skipped.empty(); ++i) {
    if (skipped.contains(STROM_TRY(encoded_key(key_of(plan_, sent[i]))))) left.push_back(std::move(sent[i]));
  }
  if (left.size() == skipped.size()) return left;
  return make_error(kQueryFailed, "the servers skipped a key of {} that was not sent", plan_.table.path);
}

Status CompletingWriter::write_distinct(TableRows rows) {
  const Clock& clock = control_.source.runtime.clock();
  int64_t progress_ns = 0;
  for (bool is_retry = false; !rows.empty(); is_retry = true) {
    STROM_TRY(control_.check_running());
    const size_t before = rows.size();
    rows = STROM_TRY(attempt(std::move(rows), is_retry));
    if (!is_retry || rows.size() < before) {
      progress_ns = clock.monotonic_ns();
    } else if (async::Duration(clock.monotonic_ns() - progress_ns) >= control_.source.timeout) {
      return make_error(kQueryFailed, "other writers kept changing the omitted columns of {} for {} s",
                        plan_.table.path, std::chrono::duration<double>(control_.source.timeout).count());
    }
  }
  return {};
}

// A skipped row is sent again, so the next one with its key must wait for it.
Status CompletingWriter::write(TableRows rows) {
  std::unordered_map<std::string, size_t> occurrences;
  std::vector<TableRows> rounds;
  for (RowValue& row : rows) {
    const size_t round = occurrences[STROM_TRY(encoded_key(key_of(plan_, row)))]++;
    if (round == rounds.size()) rounds.emplace_back();
    rounds[round].push_back(std::move(row));
  }
  for (TableRows& round : rounds) STROM_TRY(write_distinct(std::move(round)));
  return {};
}

WriteOutcome CompletingWriter::finish(const Status& so_far) {
  // After a success, every row has been acknowledged. Only a cancelled write has not had its time.
  if (so_far.code() == kQueryInterrupted)
    (void)control_.run([this](Deadline until) { return writer_->flush(until); }, kCancelGrace);
  async::run_blocking(control_.source.connection.loop(), [this] { return writer_->close(); });
  report();
  const std::unique_ptr<client::ConditionalWriter> writer = std::move(writer_);
  const client::ConditionalTotals& totals = writer->totals();
  return outcome_of_write(so_far, reported_,
                          static_cast<int64_t>(writer->taken() - totals.applied - totals.skipped));
}

}  // namespace strom::sql

#include "tests/sim/pipelines/model_source.h"

#include <sstream>

namespace strom::sim {

using namespace ingest;

namespace {

SourceTable catalog_entry(const ModelTable& table) {
  SourceTable described = *table.definition;
  described.marker = std::to_string(table.footprint.size());
  described.estimated_rows = std::ssize(table.rows);
  return described;
}

// A query names its columns, and the source converts their values as a cast does.
Result<SourceRow> select(const format::RowValue& row, const SourceTable& present, const SourceTable& wanted) {
  SourceRow selected;
  for (const SourceColumn& column : wanted.columns) {
    const auto found = std::ranges::find(present.columns, column.name, &SourceColumn::name);
    if (found == present.columns.end() || found->type != column.type)
      return make_error(kTableBroken, "column {} was dropped or retyped", column.name);
    selected.values.fields.push_back(row.fields[static_cast<size_t>(found - present.columns.begin())]);
  }
  return selected;
}

}  // namespace

ModelSource::~ModelSource() {
  if (database_.slot_reader == this) database_.slot_reader = nullptr;
}

Status ModelSource::check_connection() const {
  if (process_.crashed() || database_.is_down || database_.restarts != restarts_)
    return make_error(ErrorCode::kNetwork, "the connection to the source was lost");
  return {};
}

// A slot has one reader at a time.
Status ModelSource::take_slot() {
  STROM_TRY(check_connection());
  if (!database_.is_postgres()) return {};
  const auto* reader = static_cast<const ModelSource*>(database_.slot_reader);
  if (reader != nullptr && reader != this && reader->check_connection().ok())
    return make_error(ErrorCode::kNetwork, "the slot is active");
  database_.slot_reader = this;
  return {};
}

Result<ModelTable*> ModelSource::find(const SourceTable& table) {
  STROM_TRY(check_connection());
  ModelTable* found = database_.find(table.id);
  if (found == nullptr) return make_error(kTableBroken, "table {} does not exist", table.name.table);
  return found;
}

Result<std::vector<SourceTable>> ModelSource::describe() {
  STROM_TRY(check_connection());
  std::vector<SourceTable> tables;
  for (const auto& [name, table] : database_.tables) {
    tables.push_back(catalog_entry(table));
    footprints_[table.definition->id] = table.footprint;
  }
  return tables;
}

Result<std::optional<SourceTable>> ModelSource::peek(const SourceTable& table) {
  STROM_TRY(check_connection());
  const ModelTable* found = database_.find(table.id);
  return found != nullptr ? std::optional(catalog_entry(*found)) : std::nullopt;
}

Result<std::vector<Doubt>> ModelSource::verify(const SourceTable& table, const std::string& earlier_marker) {
  STROM_TRY(check_connection());
  const std::vector<Doubt>& footprint = footprints_.at(table.id);
  return std::vector(footprint.begin() + std::stoi(earlier_marker), footprint.end());
}

Status ModelSource::create() {
  STROM_TRY(take_slot());
  moved_ = restarted_ = false;
  if (!database_.is_postgres()) return {};
  slot_ = ++database_.slot;
  database_.slot_is_invalid = false;
  database_.retained_from = database_.end;
  return {};
}

Status ModelSource::resume(const std::string& state) {
  STROM_TRY(check_connection());
  int64_t server = 0;
  int64_t restarts = 0;
  std::istringstream(state) >> server >> slot_ >> restarts;
  if (slot_ != database_.slot) return make_error(kHistoryLost, "the slot was replaced");
  if (database_.slot_is_invalid) return make_error(kLogLost, "the slot was invalidated");
  moved_ = server != server_;
  restarted_ = database_.is_postgres() ? restarts != restarts_ : moved_;
  return {};
}

Result<std::optional<LogPosition>> ModelSource::translate(LogPosition stored) {
  STROM_TRY(check_connection());
  const LogPosition position = stored % ModelDatabase::kPositionsPerServer;
  return position < database_.retained_from ? std::nullopt : std::optional(position + offset());
}

Result<std::optional<TableStart>> ModelSource::start_table(const SourceTable& table) {
  const Result<ModelTable*> found = find(table);
  if (found.code() == kTableBroken || (found.ok() && (*found)->visible_rows))
    return std::optional<TableStart>();
  if (!found.ok()) return found.error();
  if (table.append_only) snapshot_ = **found;
  return std::optional(TableStart{catalog_entry(**found), database_.end + offset()});
}

Result<CopyPage> ModelSource::copy_page(const SourceTable& table, const std::vector<std::string>& after,
                                        size_t) {
  STROM_TRY(check_connection());
  observer_.on_page(table);
  CopyPage page;
  if (table.append_only) {
    const ModelTable* present = database_.find(table.id);
    // DDL waits for a snapshot, which is therefore closed.
    if (!snapshot_ || present == nullptr || present->definition != snapshot_->definition)
      return make_error(ErrorCode::kNetwork, "the snapshot was closed");
  } else if (database_.world.chance(0.05)) {
    return page;  // The table is locked.
  }
  const ModelTable& read = table.append_only ? *snapshot_ : *STROM_TRY(find(table));
  const ModelTable::Rows& rows = read.query();
  auto row = after.empty() || table.append_only ? rows.begin() : rows.upper_bound(std::stoll(after[0]));
  for (uint64_t room = database_.world.random(1, 12); room > 0 && row != rows.end(); --room, ++row) {
    page.rows.push_back(STROM_TRY(select(row->second, *read.definition, table)));
    page.last_key = {std::to_string(row->first)};
  }
  page.last = row == rows.end();
  if (table.append_only) snapshot_->rows.erase(rows.begin(), row);
  if (table.append_only && page.last) snapshot_.reset();
  return page;
}

Status ModelSource::end_snapshot() {
  snapshot_.reset();
  return {};
}

Result<std::optional<KeyValues>> ModelSource::missing_keys(const SourceTable& table, const KeyValues& keys) {
  const ModelTable::Rows& rows = STROM_TRY(find(table))->query();
  if (database_.world.chance(0.05)) return std::optional<KeyValues>();
  KeyValues missing = keys;
  std::erase_if(missing,
                [&](const format::RowValue& key) { return rows.contains(key.fields[0].get<int64_t>()); });
  return std::optional(std::move(missing));
}

Status ModelSource::start_stream(LogPosition from) {
  STROM_TRY(take_slot());
  STROM_CHECK(from / ModelDatabase::kPositionsPerServer == static_cast<LogPosition>(server_),
              "the stream starts at another server's position; seed {}", database_.world.seed());
  pending_.clear();
  streamed_ = from - offset();
  delivered_ = std::max(delivered_, *streamed_);
  if (*streamed_ >= database_.retained_from) return {};
  if (database_.is_postgres()) return make_error(kHistoryLost, "the slot was advanced");
  streamed_ = database_.retained_from;
  pending_.push_back({.kind = SourceEvent::Kind::kDoubt,
                      .position = *streamed_ + offset() - 1,
                      .reason = "the source has purged its log",
                      .doubt = Doubt::Kind::kLogGap});
  pending_.push_back({.position = *streamed_ + offset()});
  return {};
}

Result<std::vector<SourceEvent>> ModelSource::next_events(Millis, size_t) {
  STROM_TRY(check_connection());
  auto next =
      std::ranges::lower_bound(database_.log, streamed_.value(), {}, &ModelDatabase::Transaction::commit);
  const LogPosition end = std::min(database_.end, database_.streamed_end);
  for (; next != database_.log.end() && next->commit < end; ++next) {
    for (const SourceEvent& event : next->events)
      pending_.emplace_back(event).position = next->commit + offset();
    pending_.push_back({.position = (streamed_ = next->commit + 2).value() + offset()});
  }
  if (*streamed_ < end) pending_.push_back({.position = (streamed_ = end).value() + offset()});
  std::vector<SourceEvent> events;
  for (uint64_t room = database_.world.random(0, 24); room > 0 && !pending_.empty(); --room) {
    events.push_back(std::move(pending_.front()));
    pending_.pop_front();
    if (events.back().table) delivered_ = std::max(delivered_, events.back().position - offset());
  }
  return events;
}

Status ModelSource::await_visible() {
  STROM_TRY(check_connection());
  for (auto& [name, table] : database_.tables) {
    if (table.last_commit <= delivered_ && !observer_.ignores_await_visible) table.visible_rows.reset();
  }
  return {};
}

Result<LogPosition> ModelSource::current_position() {
  STROM_TRY(check_connection());
  return database_.end + offset();
}

Status ModelSource::confirm(LogPosition position) {
  STROM_TRY(check_connection());
  if (!database_.is_postgres() || position < offset()) return {};
  observer_.on_confirm(position);
  database_.retained_from = std::max(database_.retained_from, position - offset());
  return {};
}

}  // namespace strom::sim

#include "kv/tablet_testing.h"

#include "format/arrow/reader.h"
#include "model/table_index.h"

namespace strom::kv::testing {

using async::Task;

Task<Result<std::optional<StateMark>>> CopiedSnapshot::restore(model::PhysicalTablePath, model::TableBucket,
                                                               std::string to, Offset log_end,
                                                               async::StopSource*) {
  if (!mark || mark->applied > log_end) co_return std::nullopt;
  STROM_CO_TRY(disk_.create_directories(to));
  for (const async::DirectoryEntry& file : STROM_CO_TRY(disk_.list(directory))) {
    const Buffer content = STROM_CO_TRY(disk_.read_file(async::join_path(directory, file.name)));
    STROM_CO_TRY(disk_.replace_file(async::join_path(to, file.name), content));
  }
  co_return mark;
}

std::shared_ptr<Table> make_table(const TableSpec& spec) {
  const model::TableRegistration registration{
      .table_id = model::TableId(7),
      .bucket_keys = spec.bucket_keys.empty() ? spec.schema.primary_key() : spec.bucket_keys,
      .properties = spec.properties};
  auto info = std::make_shared<const model::TableInfo>(
      model::make_table_info({"db", "t"}, registration, {model::SchemaId(1), spec.schema}).value());
  std::shared_ptr<const model::Schema> schema(info, &info->schema);
  return Table::make(info, std::make_shared<const Schemas>(std::map{std::pair(model::SchemaId(1), schema)}))
      .value();
}

std::shared_ptr<Table> with_columns(const Table& table, std::vector<model::Column> columns) {
  auto info = std::make_shared<model::TableInfo>(*table.info());
  int32_t highest = info->schema.highest_field_id();
  for (model::Column& column : columns) {
    if (column.id == model::kNoFieldId) column.id = ++highest;
  }
  info->schema = model::Schema::make({.columns = std::move(columns),
                                      .primary_key = info->schema.primary_key(),
                                      .auto_increment_columns = info->schema.auto_increment_columns(),
                                      .highest_field_id = highest})
                     .value();
  info->schema_id = info->schema_id.next();
  for (const model::TableIndex& index : model::table_indexes(*table.info())) {
    const auto is_dropped = [&](int32_t id) {
      return std::ranges::count(info->schema.columns(), id, &model::Column::id) == 0;
    };
    if (std::ranges::any_of(index.column_ids(), is_dropped)) info->properties.erase(index.key());
  }
  model::adapt_indexes(info->properties, table.info()->schema, info->schema).value();
  std::map<model::SchemaId, std::shared_ptr<const model::Schema>> all;
  for (const auto& [id, entry] : table.schemas().all()) all[id] = entry.schema;
  all[info->schema_id] = std::shared_ptr<const model::Schema>(info, &info->schema);
  return Table::make(info, std::make_shared<const Schemas>(std::move(all))).value();
}

std::shared_ptr<Table> with_column(const Table& table, std::string name, model::DataType type) {
  std::vector<model::Column> columns = table.info()->schema.columns();
  columns.push_back({.name = std::move(name), .type = std::move(type)});
  return with_columns(table, std::move(columns));
}

TabletSite::TabletSite(const TableSpec& spec, uint64_t seed, log::LogConfig config)
    : site(seed, config), table(make_table(spec)) {
  boot();
  open().value();
}

TabletSite::~TabletSite() { close(); }

std::string TabletSite::directory() const {
  return site.directory->state_path(log::testing::table(), log::testing::bucket());
}

void TabletSite::boot() {
  buffers.index_turns = nullptr;  // They belong to the previous loop.
  stores = make_memory_stores(
      site.runtime->disk(),
      {.misses_cache = [this, asked = 0]() mutable { return misses_cache && ++asked % 4 != 0; },
       .is_full = [this] { return is_full || (full_after && (*full_after)-- <= 0); }});
  auto snapshot = std::make_unique<CopiedSnapshot>(site.runtime->disk());
  if (snapshots) {
    snapshot->directory = snapshots->directory;
    snapshot->mark = snapshots->mark;
  }
  snapshots = std::move(snapshot);
}

Status TabletSite::open() {
  log = site.log();
  async::StopSource stop;
  const TabletSurroundings surroundings{*site.runtime, site.loop(), *stores,  ids,
                                        *snapshots,    buffers,     row_cache};
  auto opened = run(KvTablet::open(surroundings, {log::testing::table(), directory(), table}, *log,
                                   first_watermark(), stop));
  if (!opened.ok()) return opened.error();
  tablet = std::move(*opened);
  return {};
}

void TabletSite::close() {
  if (tablet) (void)run(tablet->close());
  tablet.reset();
  if (log) (void)run(log->close());
  log.reset();
}

void TabletSite::restart() {
  close();
  stores.reset();
  site.restart(true);
  boot();
  open().value();
}

void TabletSite::crash(async::Crash kind) {
  site.machine.crash(kind);
  close();
  stores.reset();
  site.restart(false);
  boot();
  open().value();
}

void TabletSite::lose_state() {
  close();
  STROM_CHECK(site.runtime->disk().remove_all(directory()).ok());
}

Slice TabletSite::batch(const std::vector<PutRow>& rows, BatchOptions options) const {
  const model::SchemaId schema = options.schema.value_or(table->schemas().latest_id());
  const model::DataType& row_type = table->schemas().find(schema)->row_type;
  const auto keys =
      format::KeyEncoder::make(table->keys().encoding(), row_type, table->info()->schema.primary_key())
          .value();
  format::KvBatchBuilder builder({.schema = schema, .writer = options.writer, .sequence = options.sequence});
  for (const PutRow& row : rows) {
    const Buffer key = keys.encode(row.row).value();
    if (row.removed) {
      builder.remove(key);
    } else {
      builder.put(key, format::encode_row(table->rows()->format, row_type, row.row).value());
    }
  }
  return Slice::own(std::move(builder).finish());
}

Result<PutResult> TabletSite::put(PutRequest request) {
  auto result = run(tablet->put(std::move(request)));
  tablet->apply_until(log->end_offset());
  return result;
}

RowValue TabletSite::values(ByteView stored) const {
  const StoredRow row = format::KvValue::parse(stored).value();
  const auto* schema = table->schemas().find(row.schema);
  const RowValue decoded = format::decode_row(table->rows()->format, schema->row_type, row.row).value();
  const auto sources = model::map_columns(schema->row_type, table->schemas().latest().row_type).value();
  RowValue values;
  for (const model::ColumnSource& source : sources) {
    STROM_CHECK(!source.widened, "a client got a row of the narrow schema {}", row.schema);
    values.fields.push_back(source.index ? decoded.fields[*source.index] : format::Value());
  }
  return values;
}

void TabletSite::alter(std::vector<model::Column> columns) {
  table = with_columns(*table, std::move(columns));
  tablet->set_table(table);
}

TabletSite::Snapshot TabletSite::snapshot() {
  const std::string path = "/data/inspected";
  STROM_CHECK(site.runtime->disk().remove_all(path).ok());
  Snapshot snapshot{.mark = run(tablet->checkpoint(path)).value(), .values = {}};
  stores->adopt(path, snapshot.mark).value();
  const auto copy = stores->open(path, log::testing::kNoBound).value();
  for (const auto cursor = copy->cursor(CursorUse::kOneCall); cursor->next().value();)
    snapshot.values.emplace_back(cursor->value().begin(), cursor->value().end());
  return snapshot;
}

std::vector<std::vector<Slice>> TabletSite::prefix_lookup(std::vector<Slice> prefixes) {
  struct Lists final : PrefixSink {
    void begin_prefix() override { lists.emplace_back(); }
    void add(ByteView value) override { lists.back().push_back(Slice::copy(value)); }
    std::vector<std::vector<Slice>> lists;
  } sink;
  run(tablet->prefix_lookup(std::move(prefixes), sink)).value();
  return std::move(sink.lists);
}

std::map<std::string, RowValue> TabletSite::rows() {
  std::map<std::string, RowValue> rows;
  auto scan = tablet->scan().value();
  bool more = true;
  while (more) {
    const ScanPage page = run(scan->next({.bytes = 1000})).value();
    Buffer batch;
    for (const Slice& part : page.rows) append(batch, part.view());
    for (const format::KvValue& value : format::parse_value_batch(batch).value()) {
      RowValue row = values(value.encode());
      rows[to_string(key(row).view())] = std::move(row);
    }
    more = page.more;
  }
  run([](std::shared_ptr<Scan> ended) -> Task<bool> {
    co_await ended->end();
    co_return true;
  }(scan));
  return rows;
}

std::optional<RowValue> TabletSite::lookup(const RowValue& row) {
  const StoredValues found = run(tablet->lookup({key(row)})).value();
  return found[0] ? std::optional(values(found[0]->view())) : std::nullopt;
}

std::string text_of(const RowValue& row) {
  std::string text;
  for (const format::Value& value : row.fields) {
    if (!text.empty()) text += ", ";
    if (value.is_null()) text += "null";
    if (const auto* number = value.get_if<int32_t>()) text += fmt::format("{}", *number);
    if (const auto* number = value.get_if<int64_t>()) text += fmt::format("{}", *number);
    if (const auto* string = value.get_if<std::string>()) text += *string;
  }
  return text;
}

std::vector<LoggedChange> read_log(TabletSite& site, Offset from,
                                   const std::function<void(Offset, int32_t records)>& end_of_batch) {
  std::vector<LoggedChange> changes;
  while (from < site.log->end_offset()) {
    auto read =
        site.run(site.log->read({.from = from, .upper_bound = log::testing::kNoBound, .check_crc = true}));
    from = read->next_offset;
    format::LogBatchIterator batches(read->records.view(), format::PartialTail::kError);
    while (batches.next().value()) {
      const format::LogBatchView& batch = batches.batch();
      if (batch.record_count() > 0) {
        const format::ArrowRecords records = batch.arrow_records().value();
        auto rows =
            format::arrow::read_rows(records.message, site.table->schemas().find(batch.schema())->row_type);
        for (size_t i = 0; i < rows->size(); ++i) {
          changes.push_back({.offset = batch.base_offset() + static_cast<int64_t>(i),
                             .type = format::change_type_of(records.change_types[i]).value(),
                             .row = std::move((*rows)[i]),
                             .schema = batch.schema(),
                             .commit_time = batch.commit_timestamp()});
        }
      }
      if (end_of_batch) end_of_batch(batch.next_offset(), batch.record_count());
    }
  }
  return changes;
}

std::string TabletSite::changelog(Offset from) {
  std::string text;
  std::vector<Offset> empty;
  const auto changes = read_log(*this, from, [&](Offset end, int32_t records) {
    if (records == 0) empty.push_back(end - 1);
  });
  auto next_empty = empty.begin();
  auto add = [&text](std::string part) { text += (text.empty() ? "" : " ") + std::move(part); };
  for (const LoggedChange& change : changes) {
    for (; next_empty != empty.end() && *next_empty < change.offset; ++next_empty) add("[]");
    add(fmt::format("{}({})", format::short_name(change.type), text_of(change.row)));
  }
  for (; next_empty != empty.end(); ++next_empty) add("[]");
  return text;
}

}  // namespace strom::kv::testing

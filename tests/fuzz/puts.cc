#include "tests/fuzz/puts.h"

#include "kv/merge/bitmap.h"
#include "kv/put_condition.h"
#include "kv/put_merge.h"
#include "rpc/messages/put_if.h"
#include "tests/fuzz/tables.h"

namespace strom::fuzz {

using format::KvRecord;
using format::RowValue;
using kv::Table;

namespace {

struct Formats {
  const char* log;
  const char* kv;
};
constexpr Formats kFormats[] = {{"ARROW", "COMPACTED"},
                                {"ARROW", "INDEXED"},
                                {"COMPACTED", "COMPACTED"},
                                {"COMPACTED", "INDEXED"},
                                {"INDEXED", "INDEXED"}};
constexpr const char* kEngines[] = {nullptr, "FIRST_ROW", "AGGREGATION"};

enum class Key : uint8_t { kId, kAllThatMayBe };

// The columns of a table of tests/golden behind an id, which is the key or a part of it.
model::Schema with_id(const model::Schema& columns, Key key) {
  model::SchemaBuilder schema;
  schema.column("id", model::DataType::integer());
  std::vector<std::string> names{"id"};
  for (const model::Column& column : columns.columns()) {
    schema.column("x" + column.name, column.type);
    if (key == Key::kAllThatMayBe && !column.type.is_nested()) names.push_back("x" + column.name);
  }
  return schema.primary_key(names).build().value();
}

std::shared_ptr<Table> make_table(const model::Schema& columns, Key key, Formats formats,
                                  const char* engine) {
  const model::Schema with_key = with_id(columns, key);
  model::TableRegistration registration{
      .table_id = model::TableId(7),
      .bucket_keys = with_key.primary_key(),
      .properties = {{"table.log.format", formats.log}, {"table.kv.format", formats.kv}}};
  if (engine != nullptr) registration.properties.set(model::kMergeEngineKey, engine);
  auto info = std::make_shared<const model::TableInfo>(
      model::make_table_info({"db", "t"}, registration, {model::SchemaId(1), with_key}).value());
  std::shared_ptr<const model::Schema> schema(info, &info->schema);
  return Table::make(info,
                     std::make_shared<const kv::Schemas>(std::map{std::pair(model::SchemaId(1), schema)}))
      .value();
}

Table& choose(Choices& choices) {
  static auto* const kTables = new std::map<std::array<size_t, 4>, std::shared_ptr<Table>>();
  const std::array<size_t, 4> chosen{choices.below(table_names().size()), choices.below(std::size(kFormats)),
                                     choices.below(std::size(kEngines)), choices.below(2)};
  std::shared_ptr<Table>& table = (*kTables)[chosen];
  if (table == nullptr) {
    table = make_table(golden::table(table_names()[chosen[0]]).schema, static_cast<Key>(chosen[3]),
                       kFormats[chosen[1]], kEngines[chosen[2]]);
  }
  return *table;
}

Result<RowValue> decode(const Table& table, ByteView row) {
  return format::decode_row(table.rows()->format, table.schemas().latest().row_type, row);
}

// Clients make keys of their rows: without that, hardly an input would be a put.
std::vector<Buffer> correct_keys(const Table& table, std::vector<KvRecord>& records) {
  std::vector<Buffer> keys(records.size());
  for (size_t i = 0; i < records.size(); ++i) {
    if (records[i].is_delete()) continue;
    const auto row = decode(table, records[i].row);
    auto key = row.ok() ? table.keys().encode(*row) : row.error();
    if (!key.ok()) continue;
    keys[i] = *std::move(key);
    records[i].key = keys[i];
  }
  return keys;
}

using State = std::map<std::string, std::optional<RowValue>>;

void set(State& state, const Table& table, ByteView key, std::optional<ByteView> value) {
  std::optional<RowValue>& row = state[to_string(key)];
  row.reset();
  if (!value) return;
  // Nobody looks into arrays, maps and rows that are logged as they are.
  const auto decoded = decode(table, format::KvValue::parse(*value).value().row);
  row = decoded.ok() ? *decoded : RowValue{{Buffer(value->begin(), value->end())}};
}

// INV-6: a state that is rebuilt from the changelog is the one that the put has made.
void check_replay(const Table& table, const kv::PutMerge& merge, const std::vector<kv::StateChange>& logged) {
  kv::ChangeCopier copier;
  merge.copy_changes(copier);
  const kv::BufferedPut put = std::move(copier).finish({});
  State made;
  for (const kv::StoreChange& change : put.changes) set(made, table, change.key, change.value);
  State rebuilt;
  for (const kv::StateChange& change : logged) set(rebuilt, table, change.key, change.value);
  STROM_CHECK(made == rebuilt, "the changelog of a put says other rows or keys than the put has made");
}

Buffer batch_of(const Table& table, const std::vector<RowValue>& rows) {
  format::KvBatchBuilder batch({.schema = model::SchemaId(1)});
  for (size_t i = 0; i < rows.size(); ++i) {
    RowValue row{{static_cast<int32_t>(i % 3)}};
    row.fields.insert(row.fields.end(), rows[i].fields.begin(), rows[i].fields.end());
    const auto bytes = format::encode_row(table.rows()->format, table.schemas().latest().row_type, row);
    if (!bytes.ok()) continue;  // a null in the key
    const Buffer key = table.keys().encode(row).value();
    batch.put(key, *bytes);
    if (i % 4 == 3) batch.remove(key);
  }
  return std::move(batch).finish();
}

// Returns the batch with a writer and a valid checksum, which a mutation would not keep.
Slice resealed(ByteView bytes) {
  const auto batch = format::KvBatchView::parse(bytes);
  const auto records = batch.ok() ? batch->records() : batch.error();
  if (!records.ok()) return Slice::copy(bytes);
  format::KvBatchBuilder builder({model::SchemaId(1), model::WriterId(1), model::BatchSequence(0)});
  for (const KvRecord& record : *records) builder.put(record.key, record.row);
  return Slice::own(std::move(builder).finish());
}

// Each key has the row of its own record, so the expected rows are compared with valid ones.
void check_conditional_put(Table& table, const Slice& put, kv::PutCondition& condition) {
  const auto batch = kv::parse_put(put.view());
  const auto records = batch.ok() ? batch->records() : batch.error();
  const std::shared_ptr<const Table> unowned(std::shared_ptr<void>(), &table);
  if (!records.ok() || batch->schema() != model::SchemaId(1) || !condition.bind(unowned, put).ok()) return;
  kv::StoredValues old;
  for (const KvRecord& record : *records) {
    old.emplace_back();
    if (!record.is_delete())
      old.back() = Slice::own(format::KvValue{model::SchemaId(1), record.row}.encode());
  }
  const auto merger = table.merger({.overwrite = true}).value();
  kv::PutMerge merge(table, *merger, model::SchemaId(1), *records, kv::kNothingExpired, {}, &condition);
  kv::ChangelogBuilder changelog(table.rows(), model::kNoWriter, model::kNoSequence);
  kv::IdPool ids;
  if (!merge.run(old, ids, changelog).ok()) return;
  int32_t matching = 0;
  for (size_t i = 0; i < records->size(); ++i) {
    const KvRecord& record = (*records)[i];
    if (!record.is_delete() && condition.holds(i, kv::StoredRow{model::SchemaId(1), record.row}).value())
      ++matching;
  }
  STROM_CHECK(changelog.record_count() == 2 * matching, "{} changes for {} matching rows",
              changelog.record_count(), matching);
}

}  // namespace

void conditional_puts(ByteView input) {
  Choices choices(input);
  Table& table = choose(choices);
  const Slice body = Slice::copy(choices.rest());
  if (const auto response = rpc::PutIfResponse::decode(body); response.ok()) {
    STROM_CHECK(rpc::PutIfResponse::decode(response->encode().flatten()).value().skipped == response->skipped,
                "a response names other records when it is read again");
  }
  const auto request = rpc::PutIfRequest::decode(body);
  if (!request.ok()) return;
  const Slice written = request->encode().flatten();
  check_same(written.view(), rpc::PutIfRequest::decode(written).value().encode().flatten().view(),
             "a request");
  for (size_t i = 0; i < request->expected.size(); ++i) {
    kv::PutCondition condition(request->checked_columns, resealed(request->expected[i].view()));
    check_conditional_put(table, resealed(request->put.buckets[i].records.view()), condition);
  }
}

std::vector<Buffer> conditional_put_seeds() {
  const rpc::PutIfResponse response{{{{.bucket = model::BucketId(1)}}}, {{0, 3, 400}}};
  std::vector<Buffer> seeds{seed({0, 0, 0, 0}, response.encode().flatten().view())};
  for (size_t number = 0; number < table_names().size(); ++number) {
    const golden::Table& golden = golden::table(table_names()[number]);
    std::vector<RowValue> rows = golden.rows;
    rows.resize(std::min<size_t>(rows.size(), 3));  // Further rows would repeat a key.
    for (size_t format = 0; format < 2; ++format) {
      const auto table = make_table(golden.schema, Key::kId, kFormats[format], nullptr);
      rpc::PutIfRequest request{.put = {.acks = -1}};
      request.put.buckets.push_back({.records = Slice::own(batch_of(*table, rows))});
      std::ranges::reverse(rows);
      request.expected.push_back(Slice::own(batch_of(*table, rows)));
      for (size_t column = 0; column < golden.schema.columns().size(); ++column)
        request.checked_columns.push_back(static_cast<int32_t>(column + 1));
      seeds.push_back(seed({number, format, 0, 0}, request.encode().flatten().view()));
    }
  }
  return seeds;
}

void puts(ByteView input) {
  Choices choices(input);
  Table& table = choose(choices);
  const bool partial = choices.below(4) == 0;
  const auto batch = format::KvBatchView::parse(choices.rest());
  auto records = batch.ok() ? batch->records() : batch.error();
  const auto merger =
      table.merger({.target_columns = partial ? std::vector<int32_t>{0, 1} : std::vector<int32_t>()});
  if (!records.ok() || !merger.ok()) return;
  const std::vector<Buffer> keys = correct_keys(table, *records);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (keys[i].empty() && !(*records)[i].is_delete()) return;
  }

  kv::PutMerge merge(table, **merger, model::SchemaId(1), *records);
  const kv::StoredValues old(merge.keys_to_read().size());
  kv::ChangelogBuilder changelog(table.rows(), model::kNoWriter, model::kNoSequence);
  kv::IdPool ids;
  if (!merge.run(old, ids, changelog).ok()) return;
  const auto logged = std::move(changelog).finish();
  if (!logged.ok()) return;
  const auto changes =
      kv::read_changes(format::LogBatchView::parse(*logged).value(), *table.rows(), table.keys());
  STROM_CHECK(changes.ok(), "the changelog of a put can't be read: {}", changes.error().message);
  check_replay(table, merge, *changes);
}

std::vector<Buffer> put_seeds() {
  std::vector<Buffer> seeds;
  for (size_t number = 0; number < table_names().size(); ++number) {
    for (size_t format = 0; format < std::size(kFormats); ++format) {
      for (const Key key : {Key::kId, Key::kAllThatMayBe}) {
        const golden::Table& golden = golden::table(table_names()[number]);
        const Buffer batch =
            batch_of(*make_table(golden.schema, key, kFormats[format], nullptr), golden.rows);
        for (size_t engine = 0; engine < std::size(kEngines); ++engine)
          seeds.push_back(seed({number, format, engine, static_cast<size_t>(key), engine}, batch));
      }
    }
  }
  return seeds;
}

void bitmaps(ByteView input) {
  Choices choices(input);
  const auto unite = choices.below(2) == 0 ? kv::unite_bitmaps32 : kv::unite_bitmaps64;
  const size_t size = choices.byte() | static_cast<size_t>(choices.byte()) << 8;
  const ByteView a = choices.take(size);
  const ByteView b = choices.rest();
  const auto both = unite(a, b);
  if (!both.ok()) return;
  for (const ByteView one : {a, b}) {
    const auto again = unite(*both, one);
    STROM_CHECK(again.ok() && *again == *both, "a union does not have what one of its bitmaps has");
  }
}

std::vector<Buffer> bitmap_seeds() {
  std::vector<Buffer> seeds;
  for (const golden::Json& line : golden::json_lines("bitmap/unions.jsonl")) {
    const Buffer a = golden::bytes_of(line.at("a"));
    if (a.size() > 0xffff) continue;
    Buffer both = a;
    append(both, golden::bytes_of(line.at("b")));
    seeds.push_back(seed({line.at("bits") == 64 ? 1U : 0U, a.size() & 0xff, a.size() >> 8}, both));
  }
  return seeds;
}

}  // namespace strom::fuzz

// Both formats in a MemoryStore, with another engine that changes the columns and writes files without field
// IDs. Reads must return the values as written or an error, and compaction must keep every value.
#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include <arrow/api.h>
#include <arrow/json/from_string.h>
#include <gmock/gmock.h>

#include "base/endian.h"
#include "columnar/parquet_writer.h"
#include "iceberg/catalog.h"
#include "iceberg/name_mapping.h"
#include "iceberg/table_handle.h"
#include "lake/memory_store_testing.h"
#include "paimon/catalog.h"
#include "paimon/lake_fields.h"
#include "paimon/table_directory.h"

namespace strom::tier {
namespace {

using lake::LakeField;
using lake::LakeFields;
using model::DataType;
using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using Mode = lake::Evolution::Mode;
using ChangeFields = std::function<void(LakeFields&, int32_t& last_id)>;

columnar::Batch json_rows(const arrow::FieldVector& fields, const std::string& json) {
  const auto array = arrow::json::ArrayFromJSONString(arrow::struct_(fields), json).ValueOrDie();
  return arrow::RecordBatch::FromStructArray(array).ValueOrDie();
}

// The field at a path such as "r.element.email".
std::pair<LakeFields*, LakeFields::iterator> field_at(LakeFields& fields, const std::string& path) {
  const size_t dot = path.find('.');
  const auto found = std::ranges::find(fields, path.substr(0, dot), &LakeField::name);
  STROM_CHECK(found != fields.end(), "no field {}", path);
  return dot == std::string::npos ? std::pair(&fields, found)
                                  : field_at(found->children, path.substr(dot + 1));
}

// The table is (id INT, v STRING, r ARRAY<ROW<a STRING, email STRING>>). The parameter is the format.
class LakeColumns : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override { create(false); }  // NOLINT(readability-identifier-naming)

  bool is_paimon() const { return GetParam() == "paimon"; }

  void create(bool keyed) {
    columnar::initialize_arrow().value();
    model::SchemaBuilder schema;
    schema.column("id", DataType::integer())
        .column("v", DataType::string())
        .column("r",
                DataType::array(DataType::row({{"a", DataType::string()}, {"email", DataType::string()}})));
    if (keyed) schema.primary_key({"id"});
    info = {.path = {"db", keyed ? "keyed" : "log"}, .schema = schema.build().value(), .bucket_count = 1};
    info.schema_id = model::SchemaId(1);
    info.bucket_keys = {"id"};
    catalog->create_table(info.path, info.descriptor(), false).value();
  }

  Status evolve(Mode mode) {
    return catalog->evolve_table(info.path, {.mode = mode,
                                             .table = lake::table_identity(info.table_id, info.created),
                                             .schema_id = info.schema_id,
                                             .descriptor = info.descriptor(),
                                             .tiered = true,
                                             .owner = "c/0@0"});
  }

  void alter(const std::function<void(model::Schema::Parts&)>& change) {
    evolve(Mode::kPrepare).value();
    model::Schema::Parts parts{
        info.schema.columns(), info.schema.primary_key(), {}, info.schema.highest_field_id()};
    change(parts);
    info.schema = model::Schema::make(parts).value();
    info.schema_id = info.schema_id.next();
    evolve(Mode::kFollow).value();
  }
  void rename_v(const std::string& name) {
    alter([&](model::Schema::Parts& parts) { parts.columns[1].name = name; });
  }
  void drop_and_add_v() {
    alter([](model::Schema::Parts& parts) { parts.columns[1].id = ++*parts.highest_field_id; });
  }

  std::unique_ptr<columnar::LakeTable> open() {
    auto table = catalog->open_table(info).value();
    table->refresh().value();
    return table;
  }
  std::string fault() {
    const Status checked = open()->check_columns();
    return checked.ok() ? "" : checked.error().message;
  }

  // Writes one row, and returns the path of its data file.
  std::string write(int32_t id, const std::string& value = "V") {
    const auto before = store.paths();
    const auto table = open();
    const auto transaction = table->begin().value();
    const auto writer = transaction->write_bucket({}, columnar::WriteMode::kChanges).value();
    const std::string row = fmt::format(R"([[{0}, "{1}", [["A", "E"]], 0, {0}, 0, 1]])", id, value);
    writer->write(json_rows(columnar::change_schema(info.schema.columns())->fields(), row)).value();
    writer->finish().value();
    transaction->commit("offsets").value();
    for (const std::string& path : store.paths()) {
      if (path.ends_with(".parquet") && !path.contains("changelog") && std::ranges::count(before, path) == 0)
        return path;
    }
    return "";
  }

  // Commits a file with one row and these columns, by swapping the content of a larger file.
  std::string import(int32_t id, arrow::FieldVector fields, const std::string& values) {
    std::string filler;
    for (int i = 0; i < 60; ++i) filler += store.uuid();
    const std::string path = write(id, filler);
    fields.push_back(arrow::field("id", arrow::int32()));
    std::string row = fmt::format("[[{}, {}", values, id);
    if (is_paimon() && info.has_primary_key()) {
      fields.insert(fields.end(), {arrow::field("_SEQUENCE_NUMBER", arrow::int64()),
                                   arrow::field("_VALUE_KIND", arrow::int8())});
      row += ", 0, 0";
    }
    columnar::ParquetWriter writer(store, arrow::schema(fields), [] { return "/scratch"; }, {});
    writer.write(json_rows(fields, row + "]]")).value();
    writer.finish().value();
    Buffer content = *store.read("/scratch").value();
    store.remove("/scratch").value();
    const size_t size = store.read(path).value()->size();
    STROM_CHECK(content.size() <= size, "the imported file is too large");
    const ptrdiff_t footer = load_le<uint32_t>(content.data() + content.size() - 8) + 8;
    content.insert(content.end() - footer, size - content.size(), 0);
    store.write(path, std::move(content)).value();
    return path;
  }
  std::string import_old(int32_t id) { return import(id, {arrow::field("v", arrow::utf8())}, R"("old")"); }

  // Commits as another engine does.
  void change_lake(const ChangeFields& change, const std::map<std::string, std::string>& properties = {}) {
    if (is_paimon()) {
      paimon::TableDirectory directory(store, "/lake/db.db/" + info.path.table);
      paimon::TableSchema schema = *directory.latest_schema().value();
      LakeFields fields = paimon::lake_columns(schema).fields;
      change(fields, schema.highest_field_id);
      schema.fields.clear();
      for (const LakeField& field : fields) schema.fields.push_back(paimon::from_lake_field(field));
      ++schema.id;
      store.write(directory.schema_path(schema.id), schema.serialize(0)).value();
      return;
    }
    const auto metastore = iceberg::open_hadoop_metastore(options, store).value();
    iceberg::TableHandle handle(*metastore, store, info.path);
    const iceberg::MetadataPtr base = handle.reload().value();
    LakeFields fields = iceberg::lake_columns(base->schema, {}).fields;
    iceberg::Updates updates{.schema = base->schema, .last_column_id = base->last_column_id};
    change(fields, updates.last_column_id);
    updates.schema->id = base->last_schema_id + 1;
    updates.schema->columns.clear();
    for (const LakeField& field : fields) updates.schema->columns.push_back(iceberg::from_lake_field(field));
    updates.set_properties.insert(properties.begin(), properties.end());
    handle.commit(*base, updates).value();
  }
  void rename_there(const std::string& path, const std::string& name) {
    change_lake([&](LakeFields& fields, int32_t&) { field_at(fields, path).second->name = name; });
  }
  void drop_there(const std::string& path) {
    change_lake([&](LakeFields& fields, int32_t&) {
      const auto [siblings, field] = field_at(fields, path);
      siblings->erase(field);
    });
  }
  void drop_and_add_there(const std::string& path) {
    change_lake([&](LakeFields& fields, int32_t& last_id) { field_at(fields, path).second->id = ++last_id; });
  }
  // Next to the field at `path`.
  void add_there(const std::string& path, const std::string& name, const std::string& type = "") {
    change_lake([&](LakeFields& fields, int32_t& last_id) {
      const auto [siblings, model] = field_at(fields, path);
      LakeField added = *model;
      added.id = ++last_id;
      added.name = name;
      if (!type.empty()) added.type = type;
      siblings->insert(siblings->begin(), std::move(added));
    });
  }
  // What an import does in Iceberg, where the system columns must become optional for it.
  void allow_imports(
      const std::string& mapping = R"([{"field-id":1,"names":["id"]},{"field-id":2,"names":["v"]}])") {
    change_lake(
        [](LakeFields& fields, int32_t&) {
          for (LakeField& field : fields) field.required = field.required && field.name == "id";
        },
        {{iceberg::kNameMappingProperty, mapping}});
  }

  // The distinct values of a column as text, or the error.
  std::set<std::string> read(const model::Column& column) {
    const auto table = open();
    std::set<std::string> values;
    const auto collect = [&]() -> Status {
      for (const columnar::Split& split : STROM_TRY(table->plan(STROM_TRY(table->refresh())->id, {}))) {
        auto stream = STROM_TRY(split.open(columnar::row_schema({column})));
        while (const columnar::Batch batch = STROM_TRY(stream())) {
          for (int64_t row = 0; row < batch->num_rows(); ++row) {
            auto array = batch->column(0);
            const bool is_list = column.type.is_nested() && array->IsValid(row);
            if (is_list) array = static_cast<const arrow::ListArray&>(*array).value_slice(row);
            values.insert(array->GetScalar(is_list ? 0 : row).ValueOrDie()->ToString());
          }
        }
      }
      return {};
    };
    const Status status = collect();
    return status.ok() ? values : std::set{status.error().message};
  }
  std::set<std::string> read(const std::string& name) { return read(*info.schema.find(name)); }
  std::set<std::string> read_theirs(const std::string& name) { return read({name, DataType::string()}); }

  // Writes enough files for a compaction, which must happen.
  void compact(int files = 7) {
    for (int i = 0; i < files; ++i) write(next_id++);
    const auto table = open();
    const auto transaction = table->compact([] { return false; }).value();
    ASSERT_NE(transaction, nullptr);
    transaction->commit("offsets").value();
  }
  // Whether the table still reads the file.
  bool is_live(const std::string& path) {
    Buffer content = *store.read(path).value();
    store.remove(path).value();
    const bool live = read("id").begin()->contains(path);
    store.write(path, std::move(content)).value();
    return live;
  }

  static constexpr const char* kRow = "{a:string = A, email:string = E}";
  lake::MemoryStore store;
  const model::Properties options{{"warehouse", "/lake"}};
  std::unique_ptr<columnar::Catalog> catalog =
      (is_paimon() ? paimon::open_catalog(options, store) : iceberg::open_catalog(options, store)).value();
  model::TableInfo info;
  int32_t next_id = 100;
};

TEST_P(LakeColumns, AClaimIsCommittedOnce) {
  evolve(Mode::kClaim).value();
  write(1);
  const auto files = store.paths();
  evolve(Mode::kClaim).value();
  evolve(Mode::kRestore).value();
  EXPECT_EQ(store.paths(), files);
  EXPECT_EQ(open()->head().owner, "c/0@0");
}

// A table of an earlier release is claimed only after the other engine's change.
TEST_P(LakeColumns, ARenameByAnotherEngineIsReportedAndUndone) {
  write(1);
  rename_there("v", "v2");
  add_there("v2", "v");
  for (int claimed = 0; claimed < 2; ++claimed) {
    EXPECT_THAT(fault(),
                HasSubstr("'v' was renamed to 'v2' in the lake table; run `strom lake repair db.log`"));
    EXPECT_THAT(read("v"), ElementsAre("V"));
    EXPECT_EQ(open()->begin().code(), ErrorCode::kInvalidTable);
    evolve(Mode::kClaim).value();
  }
  evolve(Mode::kRestore).value();
  EXPECT_EQ(fault(), "");
  write(2, "W");
  EXPECT_THAT(read("v"), ElementsAre("V", "W"));
}

TEST_P(LakeColumns, ADroppedFieldIsAnErrorUntilItIsRestoredWithItsValues) {
  write(1);
  for (const std::string path : {"r.element.email", "v", "r"}) {
    const std::string column = path.substr(0, 1);
    path == "r" ? drop_there(path) : drop_and_add_there(path);
    for (const Mode mode : {Mode::kFollow, Mode::kClaim, Mode::kResume}) {
      evolve(mode).value();
      EXPECT_THAT(fault(), HasSubstr(fmt::format("'{}' was dropped", path)));
      EXPECT_THAT(read(column), ElementsAre(HasSubstr(fmt::format("'{}' was dropped", path))));
    }
    evolve(Mode::kRestore).value();
    EXPECT_EQ(fault(), "");
    compact();
    EXPECT_THAT(read("v"), ElementsAre("V"));
    EXPECT_THAT(read("r"), ElementsAre(kRow));
  }
}

TEST_P(LakeColumns, TheServerCanDropAColumnThatAnotherEngineDropped) {
  write(1);
  drop_there("v");
  drop_and_add_v();
  EXPECT_EQ(fault(), "");
  EXPECT_THAT(read("v"), ElementsAre("null"));
}

TEST_P(LakeColumns, ARestoredServerGetsItsColumnsBack) {
  write(1);
  const model::TableInfo backup = info;
  drop_and_add_v();
  alter([](model::Schema::Parts& parts) { parts.columns[0].type = DataType::big_int(); });
  write(2, "later");
  info = backup;
  EXPECT_THAT(fault(), HasSubstr("the lake table has schema 3"));
  EXPECT_EQ(evolve(Mode::kClaim).code(), ErrorCode::kInvalidTable);
  evolve(Mode::kRestore).value();
  EXPECT_EQ(fault(), "");
  compact();
  EXPECT_THAT(read("v"), ElementsAre("V", "null"));
  EXPECT_THAT(read_theirs("v_1"), ElementsAre("later", "null"));
  EXPECT_THAT(read("id"), AllOf(Contains("1"), Contains("2"), Contains("100")));
}

TEST_P(LakeColumns, AFileWithoutIdsFollowsRenamesAndDrops) {
  for (const bool keyed : {false, true}) {
    if (keyed) create(true);
    allow_imports();
    const std::string first = import_old(1);
    import_old(2);
    rename_v("note");
    EXPECT_THAT(read("note"), ElementsAre("old"));
    compact();
    EXPECT_FALSE(is_live(first));
    EXPECT_THAT(read("note"), ElementsAre("V", "old"));

    rename_v("v");
    import_old(3);
    drop_and_add_v();
    EXPECT_THAT(read("v"), ElementsAre("null"));
    compact();
    EXPECT_THAT(read("v"), ElementsAre("V", "null"));
    import_old(4);  // for the new column, although older files have its name
    EXPECT_THAT(read("v"), ElementsAre("V", "null", "old"));
  }
}

TEST_P(LakeColumns, AFileThatCannotBeResolvedIsNeverRewritten) {
  for (const bool keyed : {false, true}) {
    if (keyed) create(true);
    allow_imports();
    const std::string odd = import(1, {arrow::field("V", arrow::utf8())}, R"("old")");
    EXPECT_THAT(read("v"), ElementsAre(AllOf(HasSubstr(odd), HasSubstr("column 'v'"))));
    const std::string later = write(2);
    compact();
    EXPECT_TRUE(is_live(odd));
    EXPECT_FALSE(is_live(later));
  }
}

TEST_P(LakeColumns, ColumnsOfAnotherEngineKeepTheirValues) {
  evolve(Mode::kClaim).value();
  add_there("v", "theirs");
  add_there("r.element.a", "nested");
  add_there("v", "exotic", is_paimon() ? "VARIANT" : "uuid");
  allow_imports(R"([{"field-id":1,"names":["id"]},{"field-id":10,"names":["theirs"]},
                    {"field-id":12,"names":["exotic"]},{"field-id":6,"names":["__timestamp"]}])");
  const std::string plain =
      import(1,
             {arrow::field("__timestamp", arrow::timestamp(arrow::TimeUnit::NANO, "UTC")),
              arrow::field("theirs", arrow::utf8())},
             R"(2000000000, "T")");
  EXPECT_EQ(fault(), "");
  compact(14);
  EXPECT_FALSE(is_live(plain));
  EXPECT_THAT(read_theirs("theirs"), ElementsAre("T", "null"));
  EXPECT_THAT(read("r"), ElementsAre("null", kRow));
  EXPECT_THAT(read({"__timestamp", DataType::timestamp_ltz(3)}), Contains(HasSubstr("00:00:02")));

  const std::string exotic =
      import(2, {arrow::field("exotic", arrow::fixed_size_binary(16))}, R"("0123456789abcdef")");
  compact();
  EXPECT_TRUE(is_live(exotic));
}

INSTANTIATE_TEST_SUITE_P(Formats, LakeColumns, testing::Values("iceberg", "paimon"),
                         [](const auto& instance) { return instance.param; });

}  // namespace
}  // namespace strom::tier

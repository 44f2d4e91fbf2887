// Files are written with a random nested schema and read with a later version of it. Each value encodes the
// ID of the field that it was written to, so a value that reaches another field shows.
#include "columnar/column_resolution.h"

#include <algorithm>
#include <random>

#include <arrow/api.h>
#include <arrow/json/from_string.h>
#include <gmock/gmock.h>

#include "columnar/parquet_reader.h"
#include "columnar/parquet_writer.h"
#include "lake/memory_store_testing.h"

namespace strom::columnar {
namespace {

using Identity = ColumnRules::Identity;

struct FieldTree {
  enum class Shape : uint8_t { kNumber, kStruct, kList, kMap };
  int32_t id = 0;
  std::string name;
  Shape shape = Shape::kStruct;
  std::vector<FieldTree> children = {};  // of a map: only the value

  // `shift` is added to all IDs; without one, the fields have none.
  std::shared_ptr<arrow::Field> field(std::optional<int32_t> shift, bool large_lists = false) const {
    arrow::FieldVector fields;
    for (const FieldTree& child : children) fields.push_back(child.field(shift, large_lists));
    std::shared_ptr<arrow::DataType> type = arrow::int64();
    if (shape == Shape::kStruct) type = arrow::struct_(fields);
    if (shape == Shape::kList) type = large_lists ? arrow::large_list(fields[0]) : arrow::list(fields[0]);
    if (shape == Shape::kMap) type = arrow::map(arrow::utf8(), fields[0]);
    return shift ? with_field_id(arrow::field(name, type), id + *shift) : arrow::field(name, type);
  }

  // The fields with IDs above `last_written` are null.
  std::string json(int32_t row, int32_t last_written) const {
    if (id > last_written || (id > 0 && (id + row) % 5 == 0)) return "null";
    if (shape == Shape::kNumber) return std::to_string(id * 1000 + row);
    std::vector<std::string> items;
    items.reserve(children.size() + 1);
    for (const FieldTree& child : children) items.push_back(child.json(row, last_written));
    if (shape == Shape::kList) items.push_back(children[0].json(row + 1, last_written));
    return shape == Shape::kMap ? fmt::format(R"([["k", {}]])", items[0])
                                : fmt::format("[{}]", fmt::join(items, ", "));
  }

  Batch rows(const std::shared_ptr<arrow::Field>& root, int32_t last_written) const {
    std::vector<std::string> items;
    items.reserve(7);
    for (int32_t row = 0; row < 7; ++row) items.push_back(json(row, last_written));
    const auto array =
        arrow::json::ArrayFromJSONString(root->type(), fmt::format("[{}]", fmt::join(items, ", ")));
    return arrow::RecordBatch::FromStructArray(array.ValueOrDie()).ValueOrDie();
  }

  lake::MappedName mapping() const {
    lake::MappedName entry{id, {name}};
    for (const FieldTree& child : children) entry.children.push_back(child.mapping());
    return entry;
  }
};

struct FieldHistory {
  std::mt19937 random;
  int32_t last_id = 0;

  FieldTree make(std::string name, int depth) {
    FieldTree tree{++last_id, std::move(name), static_cast<FieldTree::Shape>(depth > 3 ? 0 : random() % 4)};
    if (tree.shape == FieldTree::Shape::kList) tree.children.push_back(make("element", depth + 1));
    if (tree.shape == FieldTree::Shape::kMap) tree.children.push_back(make("value", depth + 1));
    if (tree.shape == FieldTree::Shape::kStruct) fill(tree, depth);
    return tree;
  }

  void fill(FieldTree& tree, int depth) {
    for (const char* name : {"a", "b", "c"}) tree.children.push_back(make(name, depth + 1));
  }

  // Drops and adds fields, swaps their names and shuffles them, at every depth.
  void evolve(FieldTree& tree, int depth) {
    for (FieldTree& child : tree.children) evolve(child, depth + 1);
    if (tree.shape != FieldTree::Shape::kStruct) return;
    std::ranges::shuffle(tree.children, random);
    if (random() % 2 == 0) std::swap(tree.children[0].name, tree.children[1].name);
    if (random() % 2 == 0) tree.children[0] = make(tree.children[0].name, depth + 1);
    if (random() % 3 == 0) tree.children.pop_back();
  }
};

Result<Batch> write_and_resolve(const Batch& stored, const SchemaPtr& wanted, const ColumnRules& rules) {
  STROM_TRY(initialize_arrow());
  lake::MemoryStore store;
  ParquetWriter writer(store, stored->schema(), [] { return "/t/data.parquet"; }, {});
  STROM_TRY(writer.write(stored));
  const ParquetFile file = STROM_TRY(writer.finish()).at(0);
  return STROM_TRY(read_parquet(store, file.path, file.bytes, wanted, rules))();
}

TEST(ColumnResolution, EveryValueReachesItsOwnFieldAtEveryDepth) {
  for (uint32_t seed = 0; seed < 45; ++seed) {
    SCOPED_TRACE(seed);
    FieldHistory history{std::mt19937(seed)};
    FieldTree written;
    history.fill(written, 0);
    const int32_t last_written = history.last_id;
    FieldTree wanted = written;
    history.evolve(wanted, 0);
    // The file has the right IDs, none, or wrong ones that its schema overrides.
    const std::optional<int32_t> shift = seed % 3 == 1 ? std::nullopt : std::optional<int32_t>(seed % 3);
    ColumnRules rules{.identity = shift == 2 ? Identity::kMapping : Identity::kIdOrMapping,
                      .rewriting = seed % 2 == 0};
    if (shift != 0) rules.mapping = std::make_shared<const lake::NameMapping>(written.mapping().children);
    const Batch expected = wanted.rows(wanted.field(0), last_written);
    const auto found =
        write_and_resolve(written.rows(written.field(shift), last_written), expected->schema(), rules);
    ASSERT_TRUE(found.ok()) << found.error().message;
    ASSERT_TRUE((*found)->ValidateFull().ok());
    EXPECT_TRUE((*found)->Equals(*expected)) << (*found)->ToString() << expected->ToString();

    const Batch plain = written.rows(written.field(std::nullopt), last_written);
    const auto from_large = conform(written.rows(written.field(0, true), last_written), plain->schema());
    ASSERT_TRUE(from_large.ok()) << from_large.error().message;
    EXPECT_TRUE((*from_large)->Equals(*plain));
  }
}

TEST(ColumnResolution, AColumnThatCannotBeIdentifiedIsAnErrorAndNotNull) {
  using enum FieldTree::Shape;
  using testing::HasSubstr;
  const FieldTree tree{0, "", kStruct, {{1, "r", kStruct, {{2, "a", kNumber}, {3, "email", kNumber}}}}};
  const Batch stored = tree.rows(tree.field(std::nullopt), 3);
  const SchemaPtr wanted = arrow::schema(tree.field(0)->type()->fields());
  ColumnRules rules{.identity = Identity::kIdOrMapping};
  EXPECT_THAT(write_and_resolve(stored, wanted, rules).error().message,
              testing::AllOf(HasSubstr("/t/data.parquet"), HasSubstr("column 'r'")));

  FieldTree known = tree;
  known.children[0].children.pop_back();
  rules.mapping = std::make_shared<const lake::NameMapping>(known.mapping().children);
  EXPECT_THAT(write_and_resolve(stored, wanted, rules).error().message, HasSubstr("column 'r.email'"));
  // A column that nobody asks for matters only to a rewrite, which would lose it.
  const SchemaPtr narrow = arrow::schema(known.field(0)->type()->fields());
  EXPECT_TRUE(write_and_resolve(stored, narrow, rules).ok());
  rules.rewriting = true;
  EXPECT_EQ(write_and_resolve(stored, narrow, rules).code(), ErrorCode::kInvalidTable);
}

}  // namespace
}  // namespace strom::columnar

// Checks that the statement of SHOW CREATE TABLE parses into the table that it describes, whatever its names.
#include "sql/write/show_create.h"

#include <random>

#include <gtest/gtest.h>

#include "model/type_text.h"
#include "sql/write/table_definition.h"

namespace strom::sql {
namespace {

class RandomTables {
 public:
  explicit RandomTables(uint64_t seed) : random_(seed) {}

  model::TableInfo next() {
    model::SchemaBuilder schema;
    std::vector<std::string> names;
    for (size_t i = 0, count = 3 + below(4); i < count; ++i) {
      names.push_back(text() + std::to_string(i));
      schema.column(names.back(), i < 2 ? model::DataType::big_int() : type(0), optional_text());
    }
    model::TableInfo table{.path = {"my-db", "t"}, .comment = optional_text()};
    const bool keyed = below(2) == 0;
    if (keyed) schema.primary_key({names[1], names[0]});
    if (below(2) == 0) table.partition_keys = {names[0]};
    if (keyed || below(2) == 0) table.bucket_keys = {names[1]};
    table.schema = schema.build().value();
    table.bucket_count = 1 + static_cast<int32_t>(below(9));
    if (below(2) == 0) table.custom_properties.set("x" + text(), text());
    return table;
  }

 private:
  size_t below(size_t end) { return random_() % end; }

  std::string text() {
    static const std::vector<std::string> kParts{"a", "Z", " ",  "'",  "\"", "`", "\\", "\n",          ",",
                                                 ")", ";", "--", "/*", "$$", "ß", ".",  "PRIMARY KEY", ">"};
    std::string result;
    for (size_t count = below(5); count > 0; --count) result += kParts[below(kParts.size())];
    return result;
  }

  std::optional<std::string> optional_text() { return below(2) == 0 ? std::optional(text()) : std::nullopt; }

  model::DataType type(int depth) {
    static const std::vector<std::string> kScalars{
        "BOOLEAN", "TINYINT",        "SMALLINT", "INT",          "BIGINT",       "FLOAT",
        "DOUBLE",  "DECIMAL(10, 0)", "CHAR(1)",  "STRING",       "BINARY(3)",    "BYTES",
        "DATE",    "TIME(0)",        "TIME(3)",  "TIMESTAMP(0)", "TIMESTAMP(9)", "TIMESTAMP_LTZ(3)"};
    model::DataType result = model::parse_type(kScalars[below(kScalars.size())]).value();
    const size_t kind = depth < 3 ? below(6) : 5;
    if (kind == 0) result = model::DataType::array(type(depth + 1));
    if (kind == 1) result = model::DataType::map(result.with_nullable(false), type(depth + 1));
    if (kind == 2)
      result = model::DataType::row({{text() + "f", type(depth + 1), optional_text()}, {"g", result}});
    return result.with_nullable(below(3) > 0);
  }

  std::mt19937_64 random_;
};

Result<model::TableDescriptor> described_by(const std::string& statement) {
  std::optional<text::SqlCursor> in = text::SqlCursor::open(statement);
  const std::optional<StatementHead> head = in ? parse_head(*in) : std::nullopt;
  if (!head) return Error{ErrorCode::kInvalidConfig, "no statement"};
  return table_descriptor(std::get<CreateTableStatement>(STROM_TRY(parse_body(*head, *in))));
}

TEST(ShowCreate, DescribesAnEqualTable) {
  const char* given = std::getenv("STROM_SEED");
  const uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : 1;
  SCOPED_TRACE(fmt::format("STROM_SEED={}", seed));
  RandomTables tables(seed);
  for (int i = 0; i < 500; ++i) {
    const model::TableInfo table = tables.next();
    const std::string statement = create_statement_of(table);
    const auto again = described_by(statement);
    ASSERT_TRUE(again.ok()) << statement << "\n" << again.error().message;
    ASSERT_EQ(again->to_json(), table.descriptor().to_json()) << statement;
  }
}

}  // namespace
}  // namespace strom::sql

#include "tests/fuzz/input_files.h"

#include "load/column_parser.h"
#include "load/infer_schema.h"

namespace strom::fuzz {

namespace {

void read_input_rows(load::RowSource& source, const model::Schema& schema) {
  for (auto more = source.advance(); more.ok() && *more; more = source.advance()) {
    const auto row = source.row();
    STROM_CHECK(!row.ok() || row->fields.size() == schema.columns().size(), "a row has the wrong width");
  }
}

// Parsing into columns gives the rows of the general parser, and accepts no other record.
void compare_column_parser(load::RowSource& source, load::ReadContext context) {
  load::ColumnParser parser(context, nullptr);
  const load::RowCheck check(context.columns, nullptr);
  format::ColumnBlock block = parser.make_block();
  for (auto more = source.advance(); more.ok() && *more && !block.full(); more = source.advance()) {
    const bool added = parser.add_record(source, block).ok();
    const auto row = source.row();
    STROM_CHECK(added == (row.ok() && check.check(*row, context.notices).ok()), "only one parser fails");
    STROM_CHECK(!added || block.row(block.rows() - 1) == *row, "the parsers give different rows");
  }
}

}  // namespace

// The first byte chooses the options.
void input_files(ByteView input) {
  if (input.empty()) return;
  const auto chosen = [&](int bit) { return (input[0] >> bit & 1) != 0; };
  const auto text = [&] {
    return text::decode_text(text::bytes_of(to_string(input.subspan(1)), chosen(0) ? 3 : SIZE_MAX), "");
  };
  if (!text().ok()) return;
  const load::ReadOptions options{.cells = {.decimal_comma = chosen(1),
                                            .date_format = chosen(2) ? "%d/%m/%Y" : "",
                                            .epoch_unit = chosen(3) ? "ms" : ""},
                                  .escape = chosen(6) ? '\\' : '\0'};
  load::LoadNotices notices;
  (void)load::infer_csv_layout(**text(), options);
  load::SchemaGuess guess;
  (void)load::infer_csv_columns(**text(), options, guess, notices);
  (void)load::infer_json_columns(**text(), options, guess);
  for (const model::Column& column : guess.columns(notices)) guess.add_typed_column(column);
  for (const load::DirectoryValue& value : load::directory_values(to_string(input.subspan(1)))) {
    STROM_CHECK(!value.key.empty(), "a directory's key is empty");
    guess.add_directory_value(value, options.cells);
  }
  (void)guess.columns(notices);
  using model::DataType;
  const model::Schema schema =
      model::SchemaBuilder()
          .column("i", DataType::integer())
          .column("d", DataType::decimal(38, 2))
          .column("t", DataType::time(3))
          .column("z", DataType::timestamp_ltz(9))
          .column("b", DataType::bytes())
          .column("m", DataType::map(DataType::date(), DataType::array(DataType::float32())))
          .build()
          .value();
  const load::ColumnMatcher columns(schema, {"i", "d", "t", "z", "b", "m"},
                                    load::ColumnMatcher::Use::kAppend);
  read_input_rows(*load::read_csv(*text(), {columns, options, notices}), schema);
  compare_column_parser(*load::read_csv(*text(), {columns, options, notices}), {columns, options, notices});
  read_input_rows(*load::read_json(*text(), {columns, options, notices}), schema);
}

std::vector<Buffer> input_file_seeds() {
  std::vector<Buffer> seeds;
  for (const std::string_view text : std::initializer_list<std::string_view>{
           "0out/day=2024-02-29/a%3Db=x+%2f%/k=__HIVE_DEFAULT_PARTITION__/../p.csv", "0i,d\n1,2\ni,d\nd,i\n",
           "@i,s\n1,\"a \\\"b\\\"\"\n2,c\\,d\\",
           "0title\ni;d;t;z;b\n1.0;\"1,234.5\";1:05 PM;29 Feb 2024 13:00:00+01;\\x00\n",
           "=i,z,m\r\n1,01/02/2024,\"{\"\"2024-01-01\"\":[1e3]}\"\r\n2,1700000000000,\r\n",
           R"(0[{"i": 1, "d": 1.5e2, "m": {"2024-01-01": [null, 2]}}, {"z": "2024-02-29T13:00:00Z"}])"}) {
    seeds.emplace_back(text.begin(), text.end());
  }
  return seeds;
}

}  // namespace strom::fuzz

#include "tests/fuzz/filters.h"

#include "client/predicate_message.h"
#include "format/batch_filter.h"
#include "format/statistics_collector.h"
#include "rpc/codec.h"
#include "rpc/predicate_decoding.h"
#include "tests/fuzz/tables.h"

namespace strom::fuzz {

using format::Operator;
using format::Predicate;
using golden::Json;
using golden::Table;

namespace {

// Of the rows of a golden table, as a client writes them.
Buffer collect_statistics(const Table& table) {
  format::StatisticsCollector collector(
      table.schema, format::statistics_columns({.mode = model::StatisticsColumns::Mode::kAll}, table.schema));
  for (const format::RowValue& row : table.rows) collector.add(row);
  return collector.finish().value();
}

const Buffer& statistics_of(const Table& table) {
  static auto* const kAll = new std::map<const Table*, Buffer>();
  const auto found = kAll->find(&table);
  return found != kAll->end() ? found->second : (*kAll)[&table] = collect_statistics(table);
}

Result<Predicate> read(const Slice& bytes, const model::Schema& schema) {
  return rpc::decode_predicate(STROM_TRY(rpc::parse_message<proto::PbPredicate>(bytes)), schema);
}

void check_rows(const Predicate& predicate, const Predicate& again, const Table& table) {
  const std::optional<Predicate> opposite = predicate.negated();
  bool any = false;
  for (const format::RowValue& row : table.rows) {
    const bool matches = predicate.matches(row);
    STROM_CHECK(again.matches(row) == matches, "a predicate says something else when it is read again");
    STROM_CHECK(!matches || !opposite || !opposite->matches(row), "{} matches a predicate and its opposite",
                debug_text(row));
    any |= matches;
  }
  const Buffer& bytes = statistics_of(table);
  if (bytes.empty()) return;
  const auto parsed = format::parse_statistics(bytes, table.schema.columns().size()).value();
  STROM_CHECK(!any || predicate.may_match(parsed, static_cast<int32_t>(table.rows.size())),
              "a batch with a row that matches is left out");
}

}  // namespace

void filters(ByteView input) {
  Choices choices(input);
  const Table& table = choose_table(choices);
  const auto predicate = read(Slice::copy(choices.rest()), table.schema);
  if (!predicate.ok()) return;
  const Slice written = client::encode_predicate(*predicate, table.schema);
  const auto again = read(written, table.schema);
  STROM_CHECK(again.ok(), "a predicate can't be read again: {}", again.ok() ? "" : again.error().message);
  check_rows(*predicate, *again, table);
}

std::vector<Buffer> filter_seeds() {
  std::vector<Buffer> seeds;
  for (const Json& line : golden::json_lines("predicate/literals.jsonl")) {
    for (const Json& hex : line.at("hex"))
      seeds.push_back(seed({table_number(line.at("table"))}, golden::bytes_of(hex)));
  }
  for (const Json& line : golden::json_lines("predicate/operators.jsonl"))
    seeds.push_back(seed({table_number("pair")}, golden::bytes_of(line.at("hex"))));
  return seeds;
}

void statistics(ByteView input) {
  Choices choices(input);
  const Table& table = choose_table(choices);
  const size_t column = choices.below(table.schema.columns().size());
  const auto op = static_cast<Operator>(choices.below(13));
  std::vector<format::Value> literals;
  if (op != Operator::kIsNull && op != Operator::kIsNotNull && !table.rows.empty())
    literals.push_back(table.rows[choices.below(table.rows.size())].fields[column]);
  const auto predicate = Predicate::compare(table.schema, column, op, std::move(literals));
  if (!predicate.ok()) return;
  const model::SchemaId schema(1);
  const format::BatchFilter filter(*predicate, schema,
                                   {{schema, std::make_shared<const model::Schema>(table.schema)}});
  const format::LogBatchHeader batch{.schema = schema, .record_count = choices.byte()};
  (void)filter.may_match(batch, choices.rest());
}

std::vector<Buffer> statistics_seeds() {
  std::vector<Buffer> seeds;
  for (size_t number = 0; number < table_names().size(); ++number) {
    const Table& table = golden::table(table_names()[number]);
    for (size_t column = 0; column < table.schema.columns().size(); ++column)
      seeds.push_back(seed({number, column, column % 6, 0, table.rows.size()}, statistics_of(table)));
  }
  return seeds;
}

}  // namespace strom::fuzz

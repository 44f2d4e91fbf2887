#include "strom/bench/keyed.h"

#include <cmath>

#include "cli/choice.h"

namespace strom::app::bench {

using model::DataType;

Status create_keyed_table(Session& session, const model::TablePath& path, const TableArguments& arguments,
                          bool sums) {
  std::optional<model::AggFunction> sum;
  if (sums) sum = model::AggFunction{"sum", {}};
  model::TableDescriptor table{.schema = STROM_TRY(model::SchemaBuilder()
                                                       .column("part", DataType::big_int())
                                                       .column("number", DataType::big_int())
                                                       .column("hits", DataType::big_int(), std::nullopt, sum)
                                                       .column("text", DataType::string())
                                                       .primary_key({"part", "number"})
                                                       .build()),
                               .distribution = model::Distribution{.bucket_keys = {"part"}}};
  if (sums) table.properties.set(model::kMergeEngineKey, "aggregation");
  return create_table(session, path, std::move(table), arguments);
}

format::RowValue key_of_row(int64_t number) { return {{number / kGroup, number}}; }

format::RowValue make_keyed_row(int64_t number, size_t bytes) {
  constexpr size_t kNumbers = 3 * sizeof(int64_t);
  format::RowValue text = make_row(number, std::max(bytes, kNumbers) - kNumbers + sizeof(int64_t));
  return {{number / kGroup, number, int64_t{1}, std::move(text.fields[1])}};
}

void add_keys_option(CLI::App& command, int64_t& keys) {
  command.add_option("--keys", keys, "Number of distinct keys in the table.")
      ->check(CLI::PositiveNumber)
      ->required();
}

Error row_is_missing(int64_t number) {
  return make_error(ErrorCode::kInvalidConfig,
                    "row {} not found: the table must contain --keys rows, numbered from 0", number);
}

void add_popularity_option(CLI::App& command, Popularity& popularity) {
  static const std::map<std::string, Popularity> kNames = {{"uniform", Popularity::kUniform},
                                                           {"zipf", Popularity::kZipf}};
  command
      .add_option("--popularity", popularity,
                  "Key distribution: uniform, or zipf (skewed toward a few hot keys).")
      ->transform(choice_of(kNames, CLI::ignore_case))
      ->default_str("uniform");
}

int64_t Rows::next() {
  state_ =
      state_ * 6364136223846793005 + 1442695040888963407;  // Knuth's MMIX generator; its high bits are good
  const uint64_t random = state_ >> 20;
  if (popularity_ == Popularity::kUniform) return static_cast<int64_t>(random % count_);
  // With a random part of the logarithm, rank r comes with a probability of about 1 / r.
  const double part = static_cast<double>(random) / static_cast<double>(uint64_t{1} << 44);
  const double rank = std::exp(part * std::log(static_cast<double>(count_ + 1))) - 1;
  // Popular rows are not neighbours: a prime spreads them.
  constexpr uint64_t kPrime = 2'654'435'761;
  return static_cast<int64_t>(static_cast<uint64_t>(rank) * kPrime % count_);
}

}  // namespace strom::app::bench

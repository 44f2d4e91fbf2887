// The tables with a primary key that `strom bench` measures: their rows are of groups, so that one table can
// be written, looked up by keys and by the beginning of keys, and scanned.
//     part BIGINT, number BIGINT, hits BIGINT, text STRING      key (part, number), bucket by part
#pragma once

#include "strom/bench/load.h"

namespace strom::app::bench {

inline constexpr int64_t kGroup = 100;  // rows that have the same `part`

// Makes database and table unless they are there. With `sums` it has the merge engine `aggregation`, which
// adds up `hits`.
Status create_keyed_table(Session& session, const model::TablePath& path, const TableArguments& arguments,
                          bool sums);

// The key of the row with this number.
format::RowValue key_of_row(int64_t number);
// All of it; its values have this size.
format::RowValue make_keyed_row(int64_t number, size_t bytes);

// --keys of a table that was filled before.
void add_keys_option(CLI::App& command, int64_t& keys);
Error row_is_missing(int64_t number);

enum class Popularity {
  kUniform,
  kZipf  // the most popular row is asked for twice as often as the second, three times as often as the third
};
// --popularity
void add_popularity_option(CLI::App& command, Popularity& popularity);

// Numbers of rows below `count`, in an order that looks random and is the same each time.
class Rows {
 public:
  Rows(int64_t count, Popularity popularity)
      : count_(static_cast<uint64_t>(std::max<int64_t>(count, 1))), popularity_(popularity) {}
  int64_t next();

 private:
  uint64_t count_;
  Popularity popularity_;
  uint64_t state_ = 1;
};

}  // namespace strom::app::bench

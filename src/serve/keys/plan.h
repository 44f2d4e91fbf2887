// KeyPlan: a KeyStatement resolved against one version of its table, and the steps of its execution that need
// no request. Pure; any thread. All errors are kDeclined.
#pragma once

#include "model/table_index.h"
#include "serve/keys/constants.h"

namespace strom::serve {

// Columns are positions in the table's schema.
struct KeyPlan {
  static constexpr size_t kOne = SIZE_MAX;  // an output that is the constant 1

  enum class Access : uint8_t { kPrimaryKey, kPrefix, kIndex };

  Access access = Access::kPrimaryKey;
  model::TableIndex index = {};             // for kIndex
  std::vector<size_t> key_conditions = {};  // The conditions that give the columns of a key, in their order.
  std::vector<size_t> compared = {};        // the column of each condition
  std::vector<model::LogicalTypePtr> logical = {};  // the type by which each compares, or null
  std::vector<size_t> ordered = {};                 // the column of each term of ORDER BY
  std::vector<size_t> outputs = {};
  std::vector<size_t> used = {};  // all of these columns, once each
  bool repeats_output = false;
  bool is_indexed_top = false;  // It has a LIMIT, and sorts by the next column of an ordered index.
  std::shared_ptr<const KeyDescription> description = nullptr;
  std::string warning = {};
  // It reads through a folded index, if the primary key has no row with the very text of a constant.
  std::shared_ptr<const KeyPlan> after_miss = nullptr;
};

// The values of one execution.
struct BoundKeyPlan {
  std::vector<std::vector<format::Value>> values = {};  // of each condition
  std::vector<format::RowValue> keys = {};              // They are distinct.
  size_t least_rows = 0;  // With fewer rows, a key may be stored under a text that `keys` lacks.
  size_t offset = 0;
  size_t limit = SIZE_MAX;
};

struct KeyTableName {
  model::TablePath path;
  bool must_be_unique = false;  // The dialects may disagree if another name differs only in case.
};

Result<KeyTableName> table_of(const KeyStatement& statement, const KeyQueryContext& context);
Result<KeyPlan> plan_keys(const KeyStatement& statement, const model::TableInfo& table, SqlDialect dialect);
Result<BoundKeyPlan> bind_keys(const KeyStatement& statement, const KeyPlan& plan,
                               const model::TableInfo& table, const KeyBindings& bindings);
// Whether two of the rows have the same primary key in different texts. `plan` reads by that key.
bool has_repeated_key(const KeyPlan& plan, const std::vector<format::RowValue>& rows);
// Filters, sorts, limits and projects the rows that were found, which have all columns of the table.
Status finish_rows(const KeyStatement& statement, const KeyPlan& plan, const model::TableInfo& table,
                   const BoundKeyPlan& bound, std::vector<format::RowValue>& rows);

// Returns a line such as "Lookup in shop.orders by primary key (id)".
std::string describe_access(const KeyPlan& plan, const model::TableInfo& table);

}  // namespace strom::serve

// ColumnChanges: what one ALTER TABLE asks of a table's columns. Values only, any thread. The rules are in
// coordinator/schema_change.h and docs/guides/tables.md. Upstream counterpart: metadata/TableChange.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/schema.h"

namespace strom::model {

struct ColumnPosition {
  std::optional<std::string> after = std::nullopt;  // absent: first
};

struct AddColumn {
  Column column;                                          // nullable; the coordinator assigns its ID
  std::optional<ColumnPosition> position = std::nullopt;  // absent: last
};

struct RenameColumn {
  std::string from;
  std::string to;
};

// Absent members stay as they are.
struct ModifyColumn {
  std::string name;
  std::optional<DataType> type = std::nullopt;
  std::optional<std::string> comment = std::nullopt;  // empty: remove the comment
  std::optional<ColumnPosition> position = std::nullopt;
};

// Applied in the order of the members. The result is one new schema.
struct ColumnChanges {
  std::vector<RenameColumn> rename = {};
  std::vector<std::string> drop = {};
  std::vector<ModifyColumn> modify = {};
  std::vector<AddColumn> add = {};

  size_t size() const { return rename.size() + drop.size() + modify.size() + add.size(); }
  bool empty() const { return size() == 0; }
};

}  // namespace strom::model

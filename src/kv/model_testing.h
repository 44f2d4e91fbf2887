// What primary-key tables must hold, written down in the simplest way: a map of rows, and one function for
// each merge engine. Tests only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/tablet_testing.h"

namespace strom::kv::testing {

// Columns of the tables that the model knows: id INT (the key), version BIGINT, amount INT, best INT,
// name STRING, and note STRING, which a table lacks at first. Rows of the model have all of them, in this
// order and with these types, however the table is altered; those that it lacks are null.
inline constexpr size_t kModelColumns = 6;
inline constexpr int64_t kModelTtlMs = 60 * 60'000;

// Alters the table of a site at random, and translates between its schemas and the model's rows.
class ModelSchemas {
 public:
  explicit ModelSchemas(TabletSite& site);
  // Adds, drops, moves, renames or widens one column. Returns the model's column if it was dropped.
  std::optional<size_t> alter();
  // The model's column for each of a schema's; nothing for one that was dropped.
  std::vector<std::optional<size_t>> columns_of(model::SchemaId schema) const;
  RowValue to_model(model::SchemaId schema, const RowValue& row) const;
  // Dropped columns get a value too, which must never show up.
  RowValue from_model(model::SchemaId schema, const RowValue& row) const;

 private:
  TabletSite& site_;
  std::vector<model::Column> templates_;  // by the model's column
  std::map<int32_t, size_t> live_;        // the model's column by column ID
};

// Rows with the time of their last write.
struct TimedRows {
  struct Row {
    RowValue values;
    int64_t written_ms = 0;
  };
  std::map<int32_t, Row> rows;
  model::TableOptions options;

  // Null if there is none, or it has expired.
  const RowValue* find(int32_t id, int64_t now_ms) const;
  std::map<int32_t, RowValue> unexpired(int64_t now_ms) const;
  void clear_column(size_t column);
};

struct ModelWrite {
  PutRow row;
  std::vector<int32_t> targets = {};  // columns of the model; none: all
  bool overwrite = false;
};

struct ModelEngine {
  std::string name;
  TableSpec table;
  // What becomes of a row that is there. `written` says which columns the write names.
  std::function<RowValue(const RowValue& old, const RowValue& row, const std::vector<bool>& written)> merge;
  bool partial_updates = false;
  bool deletes = false;  // else they are ignored
};
const std::vector<ModelEngine>& model_engines();

class Model {
 public:
  using Rows = std::map<int32_t, RowValue>;

  explicit Model(const ModelEngine& engine) : engine_(engine) {
    rows_.options = model::TableOptions::parse(engine.table.properties).value();
  }
  // `end`: of the put that has this write.
  void apply(const ModelWrite& write, Offset end, int64_t now_ms);
  void drop_column(size_t column);
  // A power loss took what lies behind.
  void roll_back(Offset log_end);
  Rows rows(int64_t now_ms) const { return rows_.unexpired(now_ms); }

 private:
  struct Change {
    Offset end;
    int32_t id;
    std::optional<TimedRows::Row> before;
  };
  void remove(const RowValue& old, const std::vector<bool>& written, Offset end);
  void change(int32_t id, std::optional<RowValue> row, Offset end);

  const ModelEngine& engine_;
  TimedRows rows_;
  int64_t now_ms_ = 0;
  std::vector<Change> changes_;
};

}  // namespace strom::kv::testing

// ColumnState: what a checkpoint says about the columns of one table. It outlives a resync. Values only; any
// thread. Format: docs/formats/pipelines.md.
#pragma once

#include "ingest/database/column_links.h"
#include "ingest/exclusions.h"
#include "model/json.h"

namespace strom::ingest::database {

struct ColumnState {
  ColumnLinks links = {};
  Exclusions exclusions = {};

  // Records that the rest of the log has no definition older than `catalog`.
  void settle(const SourceTable& catalog);

  // These use members of the table's object. An ordinary table needs about 30 bytes, whatever its width.
  void write(model::Json& json, const SourceName& table) const;
  static Result<ColumnState> parse(const model::JsonObject& object,
                                   const SourceName& table);  // kInvalidConfig

  friend bool operator==(const ColumnState&, const ColumnState&) = default;
};

}  // namespace strom::ingest::database

// Table: what the states of a table's buckets share on one shard: the types of its rows, how its keys are
// encoded, and its mergers. Replaced when the table changes. Lives on: one shard; its rows() and values() may
// be used anywhere. Upstream counterparts: the fields of kv/KvTablet, partialupdate/PartialUpdaterCache.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "format/key/key_encoder.h"
#include "kv/key_router.h"
#include "kv/merge/merger.h"
#include "kv/merge/written_rows.h"
#include "kv/value_codec.h"
#include "model/table_info.h"

namespace strom::kv {

class Table {
 public:
  // `schemas` has all that the table ever had, `info` the newest. kInvalidTable: it has keys that can't be
  // encoded.
  static Result<std::shared_ptr<Table>> make(std::shared_ptr<const model::TableInfo> info,
                                             std::shared_ptr<const Schemas> schemas);

  const std::shared_ptr<const model::TableInfo>& info() const { return info_; }
  const std::shared_ptr<const TableRows>& rows() const { return rows_; }
  const Schemas& schemas() const { return *rows_->schemas; }
  const format::KeyEncoder& keys() const { return *keys_; }
  const WrittenRows& written_rows() const { return *written_rows_; }
  const std::shared_ptr<const ValueCodec>& values() const { return values_; }
  const KeyRouter& router() const { return *router_; }
  // Position of the primary key's columns in the newest schema.
  const std::vector<int32_t>& key_columns() const { return key_columns_; }
  // The column whose ids the server gives; null when there is none.
  const model::Column* id_column() const { return id_column_; }
  // The changelog does not say what was before a write.
  bool logs_results_only() const { return info_->options.changelog_image == model::ChangelogImage::kWal; }
  // The number of rows follows from the changelog.
  bool maintains_row_count() const { return !logs_results_only() && !info_->options.kv_ttl; }

  // The positions in the newest schema of a put's target columns, which are positions in the put's known
  // `schema`. Dropped columns are left out. kInvalidTargetColumn.
  Result<std::vector<int32_t>> newest_positions(model::SchemaId schema, std::vector<int32_t> targets) const;
  // See make_merger().
  Result<std::shared_ptr<const Merger>> merger(const MergeRequest& request);

 private:
  Table(std::shared_ptr<const model::TableInfo> info, std::shared_ptr<const Schemas> schemas);

  std::shared_ptr<const model::TableInfo> info_;
  std::shared_ptr<const TableRows> rows_;
  std::unique_ptr<const format::KeyEncoder> keys_;
  std::unique_ptr<const WrittenRows> written_rows_;
  std::shared_ptr<const ValueCodec> values_;
  std::unique_ptr<const KeyRouter> router_;
  std::vector<int32_t> key_columns_;
  const model::Column* id_column_ = nullptr;
  // By target columns and overwrite; few, since writers of a table mostly write the same columns.
  std::map<std::pair<std::vector<int32_t>, bool>, std::shared_ptr<const Merger>> mergers_;
};

}  // namespace strom::kv

// Table: a Paimon table as a columnar::LakeTable. One thread at a time.
#pragma once

#include "columnar/lake_table.h"
#include "paimon/commit.h"

namespace strom::paimon {

class Table final : public columnar::LakeTable {
 public:
  Table(std::shared_ptr<TableDirectory> directory, TableSchemaPtr schema, model::TableInfo table)
      : directory_(std::move(directory)),
        schema_(std::move(schema)),
        table_(std::move(table)),
        descriptor_(table_.descriptor()) {}

  Result<std::optional<lake::TieringSnapshot>> refresh() override;
  Result<bool> evolved_since_snapshot() override;
  Status check_columns() override;
  Result<std::unique_ptr<columnar::Transaction>> begin() override;
  Result<std::unique_ptr<columnar::Transaction>> compact(const std::function<bool()>& stop) override;
  Status pin(std::optional<int64_t> snapshot) override;
  Status expire(int64_t registered) override;
  Status remove_orphans(int64_t older_than_ms) override;
  Result<std::vector<columnar::Split>> plan(int64_t snapshot,
                                            const std::vector<columnar::ColumnRange>& ranges) override;

 private:
  Result<TableVersion> writable_version();

  std::shared_ptr<TableDirectory> directory_;
  TableSchemaPtr schema_;
  model::TableInfo table_;
  model::TableDescriptor descriptor_;
  TableHead head_;
  lake::LakeFields tiered_fields_;  // of the newest tiering snapshot, if the column map needs them
};

}  // namespace strom::paimon

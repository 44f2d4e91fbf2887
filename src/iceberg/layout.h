// Layout: how a server table is stored in an Iceberg table. Pure; any thread. Format:
// docs/formats/iceberg.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "iceberg/options.h"
#include "iceberg/updates.h"
#include "lake/column_map.h"
#include "model/table_descriptor.h"

namespace strom::iceberg {

// The names of columnar/batch.h.
inline constexpr const char* kBucketField = "__bucket";
inline constexpr const char* kOffsetField = "__offset";
inline constexpr const char* kTimestampField = "__timestamp";
bool is_system_column(std::string_view name);

struct NewTable {
  Schema schema;
  int32_t last_column_id = 0;
  std::vector<PartitionField> spec;
  Json sort_order;
  StringMap properties;
};

// kInvalidTable or kInvalidConfig if Iceberg cannot hold the table.
Result<NewTable> new_table(const model::TableDescriptor& table);

// What brings the Iceberg table from `previous` to `table`: missing columns and changed properties.
// kInvalidTable if a column exists with another type.
Result<Updates> alterations(const Metadata& metadata, const model::TableDescriptor& previous,
                            const model::TableDescriptor& table);

// Without the fields of a tiering snapshot.
lake::LakeColumns lake_columns(const Schema& schema, const StringMap& properties);
// kInvalidTable, with the remedy, unless rows of the table can be written. `properties` has the column map.
Status check_columns(const Schema& schema, const model::TableDescriptor& table,
                     const StringMap& properties = {});

// The start of the name of every data file that Strom writes for this table.
std::string table_file_prefix(const Metadata& metadata);

struct Layout {
  Schema schema;
  int32_t spec_id = 0;
  std::vector<PartitionField> spec;
  std::vector<Field> partition_type;  // of each field of the spec
  bool has_bucket = false;            // as the last field of the spec, after the partition keys
  std::vector<Field> key;             // the primary key without the partition keys
  std::optional<int32_t> offset_id;
  Options options;
  std::string name_mapping;  // the table property; empty if it is not set
  std::string data_directory;
  std::string metadata_directory;
  std::string file_prefix;  // table_file_prefix()

  // kInvalidTable if the partition spec or the primary key differs from the table's.
  static Result<Layout> of(const Metadata& metadata, const model::TableDescriptor& table);
};

}  // namespace strom::iceberg

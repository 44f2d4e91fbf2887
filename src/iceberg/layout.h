// Layout: how a server table is stored in an Iceberg table. Pure; any thread. Format:
// docs/formats/iceberg.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "iceberg/datum.h"
#include "iceberg/options.h"
#include "iceberg/time_transform.h"
#include "iceberg/updates.h"
#include "lake/column_map.h"
#include "model/table_descriptor.h"

namespace strom::iceberg {

// The names of columnar/batch.h.
inline constexpr const char* kBucketField = "__bucket";
inline constexpr const char* kOffsetField = "__offset";
inline constexpr const char* kTimestampField = "__timestamp";
bool is_system_column(std::string_view name);

// Among the properties of a new table, and only there, it asks for format version 3.
inline constexpr const char* kFormatVersionProperty = "format-version";
// This table property records what partition retention has removed.
inline constexpr const char* kExpiredRowsProperty = "strom.expired";

// This one has the field ID of the time column by which Strom sorts a primary-key table, or one of two words.
inline constexpr const char* kRowOrderProperty = "strom.row-order";
inline constexpr const char* kKeyOrder = "key";
inline constexpr const char* kUndecidedOrder = "undecided";

struct NewTable {
  Schema schema;
  int32_t last_column_id = 0;
  std::vector<PartitionField> spec;
  Json sort_order;
  StringMap properties;
};

// kInvalidTable or kInvalidConfig if Iceberg cannot hold the table.
Result<NewTable> new_table(const model::TableDescriptor& table);

// What brings the Iceberg table from `previous` to `table`: missing columns, and a changed layout, format
// version or properties. kInvalidTable if a column exists with another type.
Result<Updates> alterations(const Metadata& metadata, const model::TableDescriptor& previous,
                            const model::TableDescriptor& table);

// Without the fields of a tiering snapshot.
lake::LakeColumns lake_columns(const Schema& schema, const StringMap& properties);
// kInvalidTable, with the remedy, unless rows of the table can be written. `properties` has the column map.
Status check_columns(const Schema& schema, const model::TableDescriptor& table,
                     const StringMap& properties = {});

// The start of the name of every data file that Strom writes for this table.
std::string table_file_prefix(const Metadata& metadata);

// A partition field that divides a bucket by time.
struct TimeField {
  size_t position = 0;  // in the spec
  TimeTransform transform = TimeTransform::kDay;
  Field source;
};

// The order in which compaction writes rows. Its sources are top-level columns.
struct RowOrder {
  std::vector<SortField> fields;  // empty: as they arrived
  std::optional<int32_t> id;      // if the table declares it
};

struct Layout {
  int32_t format_version = 2;
  Schema schema;
  std::map<int32_t, std::vector<PartitionField>> specs;  // all of the table, by ID
  int32_t spec_id = 0;
  std::vector<PartitionField> spec;
  std::vector<Field> partition_type;   // of each field of the spec
  std::vector<size_t> bucket_fields;   // the positions in the spec of the partition keys, then of the bucket
  bool has_bucket = false;             // as the last of them
  std::vector<TimeField> time_fields;  // the rest of the spec
  std::vector<Field> key;              // the primary key without the partition keys
  RowOrder order;
  std::vector<Field> defaulted;  // the columns that other engines added with a `write-default`
  std::optional<int32_t> offset_id;
  Options options;
  std::string name_mapping;  // the table property; empty if it is not set
  std::string data_directory;
  std::string metadata_directory;
  std::string file_prefix;  // table_file_prefix()

  // Has the spec that new rows are written with. kInvalidTable if the primary key differs from the table's,
  // or the partition spec does in more than time fields.
  static Result<Layout> of(const Metadata& metadata, const model::TableDescriptor& table);
  // Returns nullopt if that spec differs from this one in more than time fields.
  std::optional<Layout> with_spec(int32_t id) const;
  // Returns the values of `bucket_fields`, which identify a bucket of the server's table in any spec.
  Partition bucket_of(const Partition& partition) const;
};

}  // namespace strom::iceberg

// Checks that rows belong to the partition that a client has chosen for them. It decodes only the partition
// columns, and accepts each client's spelling of their values. Immutable; any thread. Names of partitions:
// docs/formats/nodes.md. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "format/kv_batch.h"
#include "format/log_batch.h"
#include "format/row/row_layout.h"
#include "model/partition.h"
#include "model/schema.h"

namespace strom::format {

// Returns the value's part of a partition name, as Java spells it. A null has none.
std::optional<std::string> partition_value_name(const Value& value, model::TypeRoot type);

// Whether any of Fluss's clients derives this part of a partition name from a value that is stored as
// `value`.
bool is_partition_value(const Value& value, const model::DataType& type, std::string_view name);

// `schema` is that of the batch. Both return kPartitionSpecInvalid for a row of another partition or of none,
// and kCorruptRecord if the columns cannot be read within arrow::ReadLimits. They do not check the CRC.
Status check_partition(const LogBatchView& batch, model::LogFormat format, const model::Schema& schema,
                       const model::ResolvedPartition& partition);
Status check_partition(const KvBatchView& batch, model::KvFormat format, const model::Schema& schema,
                       const model::ResolvedPartition& partition);

}  // namespace strom::format

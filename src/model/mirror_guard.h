// The rule that a table with `table.mirror` has one writer: its pipeline until the promotion, and clients
// afterwards. Leaders and the coordinator apply it to topics and tables alike. Pure; any thread. Format:
// docs/formats/source-positions.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/partition.h"
#include "model/properties.h"
#include "model/table_path.h"

namespace strom::model {

// Returns the number by which the requests of a mirror name it: Pipeline::id as an integer. It is never 0,
// which stands for every other writer.
uint64_t mirror_number(std::string_view pipeline_id);
// Returns the number of the pipeline that mirrors into the table with these properties, or 0.
uint64_t mirror_number(const Properties& table);

// Succeeds if `writer` is the table's mirror number. Otherwise a mirror gets kInvalidProducerId, and others
// get kInvalidTable with the pipeline's name and the command that promotes the table. Neither is retried.
Status check_mirror_writer(const TablePath& path, const Properties& table, uint64_t writer);

// The custom property that a mirror's target has while this partition is being purged. Until it is reset, the
// pipeline cannot create the partition again.
std::string purge_mark_key(std::string_view partition);
bool is_purge_mark_key(std::string_view key);
// Whether this custom property is such a mark, or describes a pipeline's source. A lake table has no copy of
// it.
bool is_pipeline_property(std::string_view key);

// The command that drops this partition, for an error that recommends it.
std::string partition_drop_command(const TablePath& path, const PartitionSpec& spec);
// A purge whose partition the pipeline has created again would remove the new copy's rows.
Error copied_again_refusal(const TablePath& path, std::string_view partition);

// What a client gets for any other write than an erasure to a table with table.ingest.read-only. It is not
// retried.
Error read_only_refusal(const TablePath& path);

}  // namespace strom::model

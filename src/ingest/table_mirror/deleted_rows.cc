#include "ingest/table_mirror/deleted_rows.h"

#include <algorithm>

#include "client/admin.h"
#include "client/lake_record.h"

namespace strom::ingest::table_mirror {

using async::Task;
using model::DeletedRows;

bool accepts_deleted_rows(const model::Pipeline& pipeline) {
  return pipeline.setting(model::pipeline_setting::kWithDeletedRows) == "true";
}

Task<Result<DeletedRows>> read_deleted_rows(client::Connection& connection, const model::TableInfo& table,
                                            async::Deadline deadline) {
  if (!table.options.lake_format || table.has_primary_key()) co_return DeletedRows();
  co_return STROM_CO_TRY(co_await client::read_lake_node(connection, table, deadline)).deleted;
}

Task<Result<bool>> may_log_deleted_rows(SourceCluster& source, const std::vector<SourcePartition>& partitions,
                                        const DeletedRows& deleted) {
  if (deleted.rows == 0) co_return false;
  client::Admin admin(source.connection());
  const auto after = client::Position::time(model::Timestamp(deleted.time.value + 1));
  for (const SourcePartition& partition : partitions) {
    const auto later =
        STROM_CO_TRY(from_source(co_await admin.offsets(partition.path, after, source.deadline())));
    for (size_t i = 0; i < std::min(later.size(), partition.offsets.size()); ++i) {
      if (later[i] > partition.offsets[i].start) co_return true;
    }
  }
  co_return false;
}

int64_t surplus_rows(const DeletedRows& before, const DeletedRows& source, const DeletedRows& target) {
  if (source.time == before.time) return 0;
  // The sum starts again if a coordinator of release 0.4 has written the node meanwhile.
  const int64_t since = source.rows > before.rows ? source.rows - before.rows : source.rows;
  // Earlier DELETEs count only in the target's sum, where they must not make up for this one.
  if (source.may_lack_earlier && target.time < source.time) return since;
  return std::max<int64_t>(since - target.rows, 0);
}

DeletionWarning compare_deletions(const DeletedRows& before, const DeletedRows& source,
                                  const DeletedRows& in_target, const model::TableInfo& target) {
  if (const int64_t rows = surplus_rows(before, source, in_target); rows > 0) {
    return {fmt::format("the target may keep rows that were deleted from the source's lake, {} in all; "
                        "{}repeat each DELETE on {}, with WHERE and PURGE",
                        rows, target.options.lake_enabled ? "" : "give it a lake, and ", target.path),
            true};
  }
  const int64_t rows = surplus_rows(before, source, {});
  if (rows == 0) return {};
  return {
      fmt::format("rows were deleted from the source's lake, {} in all, and at least as many from the "
                  "target's, but Strom cannot tell whether they are the same; check that no mirrored row "
                  "of {} meets the condition of one of the source's DELETEs",
                  rows, target.path)};
}

}  // namespace strom::ingest::table_mirror

#include "model/mirror_guard.h"

#include "base/crc32c.h"
#include "model/logical_type.h"
#include "model/mirror.h"
#include "model/table_options.h"

namespace strom::model {

constexpr std::string_view kPurgeMarkPrefix = "strom.purging.";

uint64_t mirror_number(std::string_view pipeline_id) {
  return MirrorMark{.pipeline = {}, .id = std::string(pipeline_id)}.writer();
}

uint64_t mirror_number(const Properties& table) {
  const std::optional<MirrorMark> mark = mirror_of(table);
  return mark ? mark->writer() : 0;
}

Status check_mirror_writer(const TablePath& path, const Properties& table, uint64_t writer) {
  const std::optional<MirrorMark> mark = mirror_of(table);
  if (writer == (mark ? mark->writer() : 0)) return {};
  // A writer may hear of a rebuild's switch before this leader does.
  if (mark && writer == 0 && successor_number(path.table))
    return make_error(ErrorCode::kLeaderNotAvailable, "the rebuild of {} is ending; retry",
                      public_path(path));
  if (mark && writer == 0) return Error{ErrorCode::kInvalidTable, mirror_refusal(path, *mark)};
  return make_error(ErrorCode::kInvalidProducerId, "{} was promoted, or is the target of another pipeline",
                    path);
}

std::string purge_mark_key(std::string_view partition) {
  return fmt::format("{}{:08x}", kPurgeMarkPrefix, crc32c(as_bytes(partition)));
}

bool is_purge_mark_key(std::string_view key) { return key.starts_with(kPurgeMarkPrefix); }

bool is_pipeline_property(std::string_view key) { return describes_source(key) || is_purge_mark_key(key); }

std::string partition_drop_command(const TablePath& path, const PartitionSpec& spec) {
  std::string command = fmt::format("strom partition drop {}", path);
  for (const auto& [key, value] : spec.entries) command += fmt::format(" {}={}", key, value);
  return command;
}

Error copied_again_refusal(const TablePath& path, std::string_view partition) {
  return make_error(ErrorCode::kInvalidTable, "the mirror has copied partition {} again; resync {}",
                    partition, path);
}

Error read_only_refusal(const TablePath& path) {
  return make_error(ErrorCode::kInvalidTable,
                    "table {0} mirrors a table of a database, and only its pipeline may write it; write to "
                    "the source, or erase rows with DELETE … PURGE. To allow writes, give the pipeline "
                    "--client-writes warn, or if there is none, run `strom table alter {0} --unset {1}`",
                    path, kIngestReadOnlyKey);
}

}  // namespace strom::model

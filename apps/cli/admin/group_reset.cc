#include "cli/admin/group_reset.h"

#include "admin/log_positions.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "cli/output/report.h"
#include "client/groups.h"
#include "model/mirror.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

struct TableReset {
  model::TablePath path;
  client::OffsetCommit commit;
  std::map<model::PartitionId, std::string> partition_names = {};
};

Result<std::vector<model::TablePath>> tables_to_reset(const GroupArguments& arguments, Session& session) {
  std::vector<model::TablePath> paths;
  for (const std::string& name : arguments.tables) {
    const model::TablePath path = STROM_TRY(parse_table(name));
    if (!contains(paths, path)) paths.push_back(path);
  }
  if (!paths.empty()) return paths;
  const auto group = STROM_TRY(session.run(
      [&](Deadline until) { return client::describe_group(session.connection(), arguments.group, until); }));
  if (!group) return group_not_found(arguments.group);
  for (const client::GroupTable& table : group->tables) paths.push_back(table.path);
  if (!paths.empty()) return paths;
  return make_error(ErrorCode::kInvalidConfig, "group {} has no committed offsets; name a table with --table",
                    excerpt(arguments.group));
}

Status plan_partition_reset(const GroupArguments& arguments, model::TableId table,
                            const model::PhysicalTablePath& path, TableReset& reset, Session& session) {
  const admin::ResetTarget target{table, path, STROM_TRY(admin::parse_position("--to", arguments.to)),
                                  arguments.buckets};
  const auto offsets = session.ask(
      [&](Admin& cluster, Deadline until) { return admin::reset_offsets(cluster, target, until); });
  if (offsets.code() == ErrorCode::kLogOffsetOutOfRange)
    return reword(offsets.error(), "{}; choose buckets with --bucket", offsets.error().message);
  if (!offsets.ok()) return offsets.error();
  for (const auto& [bucket, offset] : *offsets) {
    if (path.partition) reset.partition_names[bucket.partition.value()] = *path.partition;
    reset.commit.offsets[bucket] = offset;
  }
  return {};
}

Result<TableReset> plan_table_reset(const GroupArguments& arguments, const model::TablePath& path,
                                    Session& session) {
  const model::TableInfo table = STROM_TRY(table_of(session, path));
  TableReset reset{path, {arguments.group}};
  if (table.is_topic() && model::mirror_of(table.properties)) {
    fmt::print(
        stderr,
        "note: after a reset, a mirror no longer copies the group's offsets in {}; to undo that, delete "
        "them with `strom group delete --table`\n",
        path);
  }
  reset.commit.expected = STROM_TRY(session.run([&](Deadline until) {
    return client::committed_offsets(session.connection(), arguments.group, table.table_id, until);
  }));
  const model::PartitionSpec filter = STROM_TRY(parse_partition(arguments.partition));
  if (table.is_partitioned() || !filter.entries.empty()) {
    const auto partitions = STROM_TRY(session.ask(&Admin::list_partitions, path, filter));
    for (const client::PartitionInfo& info : partitions)
      STROM_TRY(
          plan_partition_reset(arguments, table.table_id, {path, info.partition.name()}, reset, session));
  } else {
    STROM_TRY(plan_partition_reset(arguments, table.table_id, {path, std::nullopt}, reset, session));
  }
  for (const int32_t wanted : arguments.buckets) {
    const auto is_wanted = [wanted](const auto& entry) { return entry.first.bucket.value == wanted; };
    if (std::ranges::none_of(reset.commit.offsets, is_wanted))
      return make_error(ErrorCode::kUnknownTableOrBucket, "{} has no bucket {}", path, wanted);
  }
  if (!reset.commit.offsets.empty()) return reset;
  return make_error(ErrorCode::kPartitionNotExists, "{} has no matching partition", path);
}

void print_resets(Output output, const std::vector<TableReset>& resets) {
  Report report(output, stdout);
  report.begin_list("offsets", {"table", "partition", "bucket", "old_offset", "new_offset"});
  for (const TableReset& reset : resets) {
    const client::BucketPositions& old = *reset.commit.expected;
    for (const auto& [bucket, offset] : reset.commit.offsets) {
      report.entry({Json(reset.path.to_string()),
                    bucket.partition ? Json(reset.partition_names.at(*bucket.partition)) : Json(),
                    Json(bucket.bucket.value), old.contains(bucket) ? Json(old.at(bucket).value) : Json(),
                    Json(offset.value)});
    }
  }
  report.end_list();
  report.finish();
}

}  // namespace

Error group_not_found(const std::string& group) {
  return make_error(ErrorCode::kInvalidConfig, "group {} not found; `strom group list` shows all groups",
                    excerpt(group));
}

Status reset_group(const GroupArguments& arguments, Session& session) {
  STROM_TRY(admin::parse_position("--to", arguments.to));
  std::vector<TableReset> resets;
  for (const model::TablePath& path : STROM_TRY(tables_to_reset(arguments, session)))
    resets.push_back(STROM_TRY(plan_table_reset(arguments, path, session)));
  for (size_t i = 0; i < resets.size() && !arguments.dry_run; ++i) {
    const Status committed = session.run([&](Deadline until) {
      return client::commit_offsets(session.connection(), resets[i].commit, until);
    });
    if (committed.ok()) continue;
    return in_context(committed.error(), "failed to reset the offsets in {}{}", resets[i].path,
                      i > 0 ? fmt::format(", after those in {} other tables were reset", i) : "");
  }
  print_resets(arguments.output, resets);
  return {};
}

}  // namespace strom::app

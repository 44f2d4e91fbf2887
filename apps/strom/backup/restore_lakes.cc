#include "strom/backup/restore_lakes.h"

#include <fmt/ranges.h>

#include "model/lake_lineage.h"
#include "model/node_paths.h"
#include "server/backup/descriptor_files.h"
#include "strom/backup/lake_rebase.h"

namespace strom::app {

namespace {

constexpr size_t kListedLakeFindings = 20;

// Returns nothing for a table without a Paimon or Iceberg table.
Result<std::optional<model::LakeRebase>> relocation_of(const server::backup::RestorePlan& plan,
                                                       const model::TablePath& path,
                                                       const model::TableRegistration& registration) {
  const model::SchemaId schema_id(server::backup::newest_schema(plan.nodes, path));
  const auto schema = plan.nodes.find(model::node_paths::schema(path, schema_id));
  if (schema == plan.nodes.end()) return std::optional<model::LakeRebase>();
  model::LakeRebase request{
      .mode = model::LakeRebase::Mode::kRelocate,
      .table = STROM_TRY(model::make_table_info(
          path, registration, {schema_id, STROM_TRY(model::Schema::parse_json(schema->second))})),
      .owner = model::lake_owner(plan.cluster, registration.table_id, registration.created)};
  const auto node = plan.nodes.find(model::node_paths::lake_table(registration.table_id));
  if (node != plan.nodes.end() && !node->second.empty())
    request.node = STROM_TRY(model::LakeTableNode::parse_json(node->second));
  const model::TableOptions& options = request.table.options;
  const bool has_lake = options.lake_format && options.lake_format != model::LakeFormat::kLance &&
                        (options.lake_enabled || request.node.latest() != nullptr);
  return has_lake ? std::optional(std::move(request)) : std::nullopt;
}

}  // namespace

Status relocate_lake_tables(const Options& options, const std::string& remote_root,
                            server::backup::RestorePlan& plan, bool dry_run, bool accept_loss) {
  if (!dry_run && !plan.is_copy) return {};
  std::vector<std::string> losses;
  for (const auto& [path, registration] : STROM_TRY(server::backup::tables_in(plan.nodes))) {
    std::optional<model::LakeRebase> request = STROM_TRY(relocation_of(plan, path, registration));
    if (!request) continue;
    request->dry_run = dry_run || request->node.is_shared;
    request->remote_dir = remote_root;
    const Result<model::LakeRebased> rebased = rebase_lake_table(options, remote_root, *request);
    if (rebased.ok() && rebased->damage.empty()) continue;
    const std::string finding =
        rebased.ok() ? fmt::format("table {}: {}", path, rebased->damage) : rebased.error().message;
    const bool is_loss = plan.is_copy && !request->node.is_shared && request->node.latest() != nullptr &&
                         (rebased.ok() || rebased.code() == ErrorCode::kLakeSnapshotNotExist);
    if (is_loss && dry_run && !accept_loss) losses.push_back(finding);
    plan.warnings.push_back(
        fmt::format("{}. After the restore, {}", finding, model::lake_repair_advice(path)));
  }
  if (losses.empty()) return {};
  const size_t count = losses.size();
  losses.resize(std::min(count, kListedLakeFindings));
  return make_error(
      ErrorCode::kCorruptRecord,
      "the copy lacks rows of {} lake table{}, so nothing was changed:\n  {}\nCopy the warehouse "
      "too and check datalake.FORMAT.warehouse, or add --accept-loss to restore without those rows",
      count, count == 1 ? "" : "s", fmt::join(losses, "\n  "));
}

}  // namespace strom::app

#include "coordinator/ingest/targets.h"

#include "model/problem_list.h"

namespace strom::coordinator {

namespace {

Status check_planned_target(const Coordinator& coordinator, const TablePath& path, const std::string& json) {
  Status planned =
      coordinator.check(CreateTable{path, STROM_TRY(model::TableDescriptor::parse_json(json)), true});
  return planned.code() == ErrorCode::kDatabaseNotExist ? Status() : planned;
}

}  // namespace

Status check_planned_targets(const Coordinator& coordinator, const model::Pipeline& pipeline,
                             std::vector<model::PlannedTable>& plan) {
  model::ProblemList problems;
  for (model::PlannedTable& table : plan) {
    if (table.descriptor.empty()) continue;
    const Status valid = check_planned_target(coordinator, {pipeline.database, table.table},
                                              std::exchange(table.descriptor, {}));
    if (valid.ok()) continue;
    if (valid.code() == ErrorCode::kNotCoordinatorLeader) return valid.error();
    problems.add({.text = fmt::format("table {}: {}", table.source, valid.error().message),
                  .cause = "the cluster refuses the target; change --set, or use --exclude"});
  }
  if (problems.empty()) return {};
  return problems.error(fmt::format("pipeline {} could not create its tables", pipeline.name));
}

}  // namespace strom::coordinator

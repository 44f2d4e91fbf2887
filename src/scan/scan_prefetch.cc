#include "scan/scan_prefetch.h"

#include "columnar/scan_prefetcher.h"
#include "columnar/split_files.h"
#include "scan/pruning.h"

namespace strom::scan {

void prefetch_steps(ScanPlan& plan, const std::vector<PlanStep>& steps, const ScanParts& parts) {
  using columnar::FileRead;
  if (plan.store == nullptr) return;
  const ScanRequest& request = parts.request();
  std::set<std::string> names(request.columns.begin(), request.columns.end());
  const auto wanted = std::make_shared<const std::set<std::string>>(names);
  for (std::string& name : bucket_local_key(request.table)) names.insert(std::move(name));
  const auto with_key = std::make_shared<const std::set<std::string>>(std::move(names));

  std::vector<columnar::ScanPrefetcher::Item> items;
  std::set<std::pair<std::string, int64_t>> seen;  // Several splits may share a file of deletes.
  for (const PlanStep& step : steps) {
    for (const columnar::Split& split : step.splits) {
      if (!split.reads) continue;
      const bool has_newer = split.files != nullptr && split.files->newer_records > 0;
      const bool by_position =
          split.files != nullptr && split.files->keyed != nullptr && (!has_newer || split.files->flatten);
      const bool merges = (step.changes || has_newer) && !by_position;
      const auto& columns = merges ? with_key : wanted;
      for (FileRead& read : split.reads()) {
        // Without columns, the manifests give the number of rows.
        const bool is_counted =
            read.kind == FileRead::Kind::kWantedColumns && columns->empty() && read.extra_columns.empty();
        if (!is_counted && seen.emplace(read.file.path, read.file.offset).second)
          items.push_back({std::move(read), columns});
      }
    }
  }
  if (items.empty()) return;
  plan.prefetcher = std::make_shared<columnar::ScanPrefetcher>(*plan.store, std::move(items),
                                                               column_ranges(request.table, request.filter));
}

}  // namespace strom::scan

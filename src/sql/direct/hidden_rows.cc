#include "sql/direct/hidden_rows.h"

#include <array>

#include <arrow/record_batch.h>

namespace strom::sql {

namespace {

constexpr size_t kHidingMemoryFactor = 4;

class HiddenRowLoader {
 public:
  HiddenRowLoader(const scan::ScanParts& keys, size_t held_bytes) : keys_(keys), held_bytes_(held_bytes) {}

  size_t held_bytes() const { return held_bytes_; }

  // Loads the group's keys once, and gives them to those of its files whose key range has any.
  Status load_keys(const KeyGroup& group, const std::vector<DirectFile*>& files) {
    const auto set = std::make_shared<columnar::KeySet>(keys_.schema());
    if (group.changes) STROM_TRY(add_keys(keys_.log(*group.changes, group.from)(), *set));
    for (const auto& split : group.with_newer_records)
      STROM_TRY(add_keys(split->newer_keys(keys_.schema()), *set));
    bool needed = false;
    for (DirectFile* file : files) {
      if (!set->may_intersect(file->key_bounds)) continue;
      file->changed_keys = set;
      needed = true;
    }
    if (needed) {
      set->build_index();
    } else {
      held_bytes_ -= set->memory_bytes() - empty_set_bytes_;
    }
    return {};
  }

  Status load_deletes(DirectFile& file) {
    STROM_TRY(keys_.check_running());
    file.deleted = std::make_shared<const std::vector<bool>>(STROM_TRY(file.file->deleted_rows()));
    return hold(file.deleted->size() / 8);
  }

 private:
  Status add_keys(Result<columnar::BatchStream> opened, columnar::KeySet& set) {
    columnar::BatchStream batches = STROM_TRY(std::move(opened));
    while (const columnar::Batch batch = STROM_TRY(batches())) {
      STROM_TRY(keys_.check_running());
      const size_t before = set.memory_bytes();
      STROM_TRY(set.add(batch));
      STROM_TRY(hold(set.memory_bytes() - before));
    }
    return {};
  }

  Status hold(size_t bytes) {
    const size_t held = held_bytes_ += bytes;
    const scan::Source& source = keys_.source();
    if (held / kHidingMemoryFactor <= source.merge_bytes && held <= source.changed_key_bytes) return {};
    return make_error(ErrorCode::kRecordTooLarge, "the changed keys of {} exceed their memory",
                      keys_.request().table.path);
  }

  const scan::ScanParts& keys_;
  const size_t empty_set_bytes_ = columnar::KeySet(keys_.schema()).memory_bytes();
  std::atomic<size_t> held_bytes_;
};

}  // namespace

Status load_hidden_rows(const DirectContext& context, DirectPlan& plan, size_t& held_bytes) {
  const auto keys = STROM_TRY(parts_for_columns(context, scan::bucket_local_key(plan.request.table), false));
  HiddenRowLoader loader(*keys, held_bytes);
  std::vector<std::function<Status()>> jobs;
  std::vector<std::vector<DirectFile*>> by_group(plan.groups.size());
  for (FileBranch& branch : plan.branches) {
    for (DirectFile& file : branch.files) {
      if (file.group) by_group.at(*file.group).push_back(&file);
      if (file.file->deleted_rows) jobs.emplace_back([&loader, &file] { return loader.load_deletes(file); });
    }
  }
  for (size_t i = 0; i < by_group.size(); ++i) {
    if (!by_group[i].empty())
      jobs.emplace_back([&, i] { return loader.load_keys(plan.groups[i], by_group[i]); });
  }
  STROM_TRY(run_planning_jobs(jobs));
  held_bytes = loader.held_bytes();
  return {};
}

void separate_hidden_rows(DirectPlan& plan) {
  for (FileBranch& branch : std::exchange(plan.branches, {})) {
    std::array<std::vector<DirectFile>, 3> kinds;
    for (DirectFile& file : std::exchange(branch.files, {}))
      kinds[file.changed_keys ? 2 : file.deleted ? 1 : 0].push_back(std::move(file));
    for (std::vector<DirectFile>& files : kinds) {
      if (!files.empty()) plan.branches.emplace_back(branch).files = std::move(files);
    }
  }
}

}  // namespace strom::sql

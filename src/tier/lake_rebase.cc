#include "tier/lake_rebase.h"

#include "async/run_blocking.h"
#include "backup_copy/vault.h"
#include "lake/table_copies.h"
#include "model/lake_path.h"
#include "tier/sighting.h"

namespace strom::tier {

namespace {

// Reads the lake files of a backup copy by their original paths.
class CopiedLakeFiles final : public lake::Store {
 public:
  CopiedLakeFiles(async::Runtime& runtime, const backup_copy::Vault& copy, const model::LakeRebase& request)
      : runtime_(runtime), copy_(copy), request_(request) {}

  Result<std::optional<Buffer>> read(const std::string& path) override {
    const std::string object = STROM_TRY(object_of(path));
    async::EventLoop& loop = runtime_.loop(0);
    return async::run_blocking(loop, [&] { return copy_.files().read(loop, object); });
  }

  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override {
    const std::string object = STROM_TRY(object_of(path));
    async::EventLoop& loop = runtime_.loop(0);
    return async::run_blocking(loop, [&] { return copy_.files().read_range(loop, object, offset, length); });
  }

  Status write(const std::string& path, Buffer /*content*/) override { return unsupported(path); }
  Result<bool> create(const std::string& path, Buffer /*content*/) override { return unsupported(path); }
  Status upload(const std::string& /*local_path*/, const std::string& path) override {
    return unsupported(path);
  }
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override {
    return unsupported(directory);
  }
  Status remove(const std::string& path) override { return unsupported(path); }
  int64_t now_ms() override { return runtime_.clock().wall_ms(); }
  uint64_t random() override { return runtime_.random(); }

 private:
  Result<std::string> object_of(const std::string& path) const {
    if (const auto found = request_.objects.find(path); found != request_.objects.end()) return found->second;
    return make_error(ErrorCode::kCorruptRecord, "the copy in {} lacks the lake file {}", copy_.root(), path);
  }

  static Error unsupported(const std::string& path) {
    return make_error(ErrorCode::kStorage, Cause::kUnsupported,
                      "{}: a restore only reads the files of a copy", path);
  }

  async::Runtime& runtime_;
  const backup_copy::Vault& copy_;
  const model::LakeRebase& request_;
};

Result<model::LakeRebased> import_lake_table(async::Runtime& runtime, const model::Properties& options,
                                             columnar::Catalog& catalog, const model::LakeRebase& request) {
  const model::TableInfo& table = request.table;
  if (request.node.latest() == nullptr) {
    if (!table.options.lake_enabled) return model::LakeRebased();
    const model::TablePath path = model::lake_path(table.path, table.properties);
    STROM_TRY(request.dry_run ? catalog.check_new_table(path, table.descriptor())
                              : catalog.create_table(path, table.descriptor(), false));
    return model::LakeRebased();
  }
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : options) {
    if (!key.starts_with("datalake.")) settings.push_back({key, value, "the configuration"});
  }
  const backup_copy::Vault copy =
      STROM_TRY(backup_copy::Vault::open(runtime, request.copy, STROM_TRY(Options::from_settings(settings))));
  CopiedLakeFiles files(runtime, copy, request);
  return catalog.copies()->import(request, files);
}

// Returns why the registered rows cannot be read. A lake that is ahead of a restored cluster has them.
Result<std::string> lake_damage(columnar::Catalog& catalog, const model::LakeRebase& request) {
  const SightedTable sighted = STROM_TRY(sight_table(catalog, request.table, true));
  if (sighted.lake == nullptr || sighted.lacks_files) return sighted.seen.damage;
  const model::LakeRecord record{request.table.path, request.table.table_id, request.owner, request.node};
  const model::LakeLineage lineage = model::judge_lineage(record, record, sighted.seen);
  if (lineage != model::LakeLineage::kBehind && lineage != model::LakeLineage::kForeign) return std::string();
  return model::describe_lineage(lineage, record, sighted.seen);
}

Result<model::LakeRebased> relocate_lake_table(columnar::Catalog& catalog, const model::LakeRebase& request) {
  model::LakeRebased result = STROM_TRY(catalog.copies()->relocate(request));
  // A table cannot be opened at another location until it is relocated.
  if (!result.has_moved || !request.dry_run) result.damage = STROM_TRY(lake_damage(catalog, request));
  return result;
}

}  // namespace

Result<model::LakeRebased> rebase_lake_table(async::Runtime& runtime, const model::Properties& options,
                                             const model::LakeRebase& request) {
  const model::TableInfo& table = request.table;
  if (!table.options.lake_format)
    return make_error(ErrorCode::kInvalidTable, "table {} has no table.datalake.format", table.path);
  const Warehouse warehouse = STROM_TRY(open_warehouse(runtime, *table.options.lake_format, options));
  columnar::Catalog& catalog = *warehouse.catalog;
  if (request.mode == model::LakeRebase::Mode::kImport)
    return import_lake_table(runtime, options, catalog, request);
  if (request.mode == model::LakeRebase::Mode::kRelocate) return relocate_lake_table(catalog, request);
  if (request.dry_run) return model::LakeRebased();
  STROM_TRY(catalog.purge_table(
      model::lake_path(table.path, table.properties),
      [&](const std::string& owner) { return !owner.empty() && owner == request.owner; }));
  return model::LakeRebased();
}

}  // namespace strom::tier

#include "paimon/catalog.h"

#include "base/parse_integer.h"
#include "columnar/dropped_tables.h"
#include "lake/hidden_properties.h"
#include "model/lake_path.h"
#include "paimon/copies.h"
#include "paimon/evolution.h"
#include "paimon/expiry.h"
#include "paimon/table.h"
#include "paimon/table_layout.h"

namespace strom::paimon {
namespace {

constexpr int kMaxSchemaAttempts = 10;

bool is_secret_default(const std::string& key, const std::string& value) {
  return is_secret_property("paimon." + key, value);
}

// Paimon's `filesystem` catalog: a table is the directory WAREHOUSE/DATABASE.db/TABLE.
class FileCatalog final : public columnar::Catalog {
 public:
  FileCatalog(lake::Store& store, std::string warehouse, OptionMap table_defaults)
      : store_(store), warehouse_(std::move(warehouse)), table_defaults_(std::move(table_defaults)) {}

  Status create_table(const model::TablePath& path, const model::TableDescriptor& descriptor,
                      bool allow_data) override {
    const TableSchema wanted = STROM_TRY(new_schema(descriptor));
    TableDirectory directory = directory_of(path);
    const Result<TableSchemaPtr> existing = directory.latest_schema();
    if (!existing && existing.code() != ErrorCode::kTableNotExist) return existing.error();
    if (!existing && STROM_TRY(store_.create(directory.schema_path(0), wanted.serialize(store_.now_ms()))))
      return {};
    return update_schema(directory,
                         [&](TableSchema& schema) { return adopt(path, schema, descriptor, allow_data); });
  }

  Status check_new_table(const model::TablePath& path, const model::TableDescriptor& descriptor) override {
    STROM_TRY(new_schema(descriptor));
    const Result<TableSchemaPtr> existing = directory_of(path).latest_schema();
    if (!existing) return existing.code() == ErrorCode::kTableNotExist ? Status() : existing.error();
    TableSchema schema = **existing;
    return adopt(path, schema, descriptor, false);
  }

  Status purge_table(const model::TablePath& path,
                     const std::function<bool(const std::string&)>& is_own) override {
    TableDirectory directory = directory_of(path);
    const Result<TableSchemaPtr> schema = directory.latest_schema();
    if (!schema) return schema.code() == ErrorCode::kTableNotExist ? Status() : schema.error();
    if (!is_own((*schema)->option(lake::kOwnerProperty))) return {};
    return lake::remove_all(store_, directory.root(), directory.schema_path((*schema)->id));
  }

  Result<std::optional<columnar::LakeOwnership>> ownership(const model::TablePath& path) override {
    TableDirectory directory = directory_of(path);
    const Result<TableSchemaPtr> schema = directory.latest_schema();
    if (schema.code() == ErrorCode::kTableNotExist) return std::optional<columnar::LakeOwnership>();
    if (!schema) return schema.error();
    std::vector<int64_t> ids = STROM_TRY(directory.snapshot_ids());
    columnar::LakeOwnership found{(*schema)->option(lake::kOwnerProperty),
                                  !ids.empty() || !STROM_TRY(tag_and_branch_paths(directory)).empty()};
    for (; !ids.empty() && found.offsets_path.empty(); ids.pop_back()) {
      const std::optional<Snapshot> snapshot = STROM_TRY(directory.snapshot(ids.back()));
      if (snapshot) found.offsets_path = snapshot->offsets_path.value_or("");
    }
    return std::optional(std::move(found));
  }

  std::unique_ptr<columnar::DroppedTables> dropped_tables() override {
    const auto version = [](std::string_view name) -> std::optional<int64_t> {
      constexpr std::string_view kPrefix = "schema/schema-";
      return name.starts_with(kPrefix) ? parse_integer<int64_t>(name.substr(kPrefix.size())) : std::nullopt;
    };
    return columnar::open_dropped_directories(
        store_, {warehouse_, [this](const model::TablePath& path) { return root_of(path); }, version});
  }

  std::unique_ptr<columnar::Catalog> staged(const std::string& /*key*/) override {
    auto view = std::make_unique<FileCatalog>(store_, warehouse_, table_defaults_);
    view->schemas_ = fmt::format("{}/schema", columnar::kStagedDirectory);
    return view;
  }

  std::unique_ptr<lake::TableCopies> copies() override {
    return open_copies(store_, [this](const model::TablePath& path) { return root_of(path); });
  }

  Status alter_table(const model::TablePath& path, const model::TableDescriptor& previous,
                     const model::TableDescriptor& descriptor) override {
    const TableSchema before = STROM_TRY(schema_for(previous));
    const TableSchema after = STROM_TRY(schema_for(descriptor));
    TableDirectory directory = directory_of(path);
    if (const auto option = changed_immutable_option(before, after);
        option && !STROM_TRY(directory.snapshot_ids()).empty()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "Paimon option {} cannot be changed once table {} has snapshots; copy the rows into "
                        "a new table with that option",
                        *option, path);
    }
    return update_schema(directory, [&](TableSchema& schema) -> Status {
      remove_secrets(schema, previous);
      remove_secrets(schema, descriptor);
      // With a column map, a column is missing only if another engine dropped or renamed it.
      if (previous.schema != descriptor.schema || !schema.options.contains(lake::kColumnMapProperty))
        add_missing_columns(schema, descriptor);
      // A column of another engine must not block other changes, such as disabling the lake.
      if (previous.schema != descriptor.schema)
        STROM_TRY(check_layout(schema, descriptor, ExtraColumns::kAllow));
      for (const auto& [key, value] : before.options) {
        if (!after.options.contains(key)) schema.options.erase(key);
      }
      for (const auto& [key, value] : after.options) {
        if (!before.options.contains(key) || before.option(key) != value) schema.options[key] = value;
      }
      STROM_TRY(parse_options(schema));
      return {};
    });
  }

  Status evolve_table(const model::TablePath& path, const lake::Evolution& evolution) override {
    TableDirectory directory = directory_of(path);
    const bool has_snapshots = !STROM_TRY(directory.snapshot_ids()).empty();
    return update_schema(directory, [&](TableSchema& schema) {
      remove_secrets(schema, evolution.descriptor);
      return evolve_schema(directory, schema, evolution, has_snapshots);
    });
  }

  Result<std::unique_ptr<columnar::LakeTable>> open_table(const model::TableInfo& table) override {
    auto directory = std::make_shared<TableDirectory>(
        store_, root_of(model::lake_path(table.path, table.properties)), schemas_);
    TableSchemaPtr schema = STROM_TRY(directory->latest_schema());
    return std::unique_ptr<columnar::LakeTable>(
        std::make_unique<Table>(std::move(directory), std::move(schema), table));
  }

  Result<std::unique_ptr<columnar::LakeTable>> open_for_queries(const model::TableInfo& table,
                                                                const StoreWrapper& wrap) override {
    auto directory = std::make_shared<TableDirectory>(
        wrap(store_), root_of(model::lake_path(table.path, table.properties)));
    return std::unique_ptr<columnar::LakeTable>(
        std::make_unique<Table>(std::move(directory), nullptr, table));
  }

 private:
  std::string root_of(const model::TablePath& path) const {
    return fmt::format("{}/{}.db/{}", warehouse_, path.database, path.table);
  }

  TableDirectory directory_of(const model::TablePath& path) const {
    return {store_, root_of(path), schemas_};
  }

  Result<TableSchema> new_schema(const model::TableDescriptor& descriptor) const {
    TableSchema wanted = STROM_TRY(schema_for(descriptor));
    for (const auto& [key, value] : table_defaults_) {
      if (!is_secret_default(key, value)) wanted.options.emplace(key, value);
    }
    STROM_TRY(parse_options(wanted));
    return wanted;
  }

  // Makes the schema of an existing lake table fit a new table, or says why nothing does.
  Status adopt(const model::TablePath& path, TableSchema& schema, const model::TableDescriptor& descriptor,
               bool allow_data) {
    const TableSchema wanted = STROM_TRY(new_schema(descriptor));
    TableDirectory directory = directory_of(path);
    const bool has_data =
        !STROM_TRY(directory.snapshot_ids()).empty() || !STROM_TRY(tag_and_branch_paths(directory)).empty();
    const auto exists = [&](std::string_view reason) {
      return make_error(ErrorCode::kLakeTableAlreadyExist,
                        "Paimon table {} already exists and cannot be reused: {}", directory.root(), reason);
    };
    if (has_data && !allow_data) return exists("it has snapshots");
    remove_secrets(schema, descriptor);
    if (allow_data) add_missing_columns(schema, descriptor);
    if (const Status fits =
            check_layout(schema, descriptor, allow_data ? ExtraColumns::kNullable : ExtraColumns::kRefuse);
        !fits)
      return exists(fits.error().message);
    if (const auto option = changed_immutable_option(schema, wanted)) {
      if (!allow_data) return exists(fmt::format("its option {} differs", *option));
      const std::string value = schema.option(*option);
      return make_error(ErrorCode::kLakeTableAlreadyExist,
                        "Paimon table {} already exists, and its option {} cannot be changed; {}",
                        directory.root(), *option,
                        value.empty() ? fmt::format("reset paimon.{}", *option)
                                      : fmt::format("set paimon.{}={}", *option, value));
    }
    add_missing_columns(schema, descriptor);  // only reorders them by now
    for (const auto& [key, value] : wanted.options) schema.options[key] = value;
    if (allow_data) return {};
    schema.options.erase(lake::kOwnerProperty);
    schema.options.erase(lake::kColumnMapProperty);
    return {};
  }

  void remove_secrets(TableSchema& schema, const model::TableDescriptor& descriptor) const {
    for (const std::string& key :
         lake::copied_secrets(schema.options, "paimon.", descriptor.custom_properties))
      schema.options.erase(key);
    for (const auto& [key, value] : table_defaults_) {
      if (is_secret_default(key, value)) schema.options.erase(key);
    }
  }

  // Writes the next schema unless `change` changes nothing, which makes a retry harmless.
  Status update_schema(TableDirectory& directory, const std::function<Status(TableSchema&)>& change) {
    for (int attempt = 0; attempt < kMaxSchemaAttempts; ++attempt) {
      const TableSchemaPtr current = STROM_TRY(directory.latest_schema());
      TableSchema next = *current;
      STROM_TRY(change(next));
      if (next.serialize(0) == current->serialize(0)) return {};
      ++next.id;
      if (STROM_TRY(store_.create(directory.schema_path(next.id), next.serialize(store_.now_ms()))))
        return {};
    }
    return make_error(ErrorCode::kRequestTimeOut,
                      "failed to alter Paimon table {}: its schema keeps changing", directory.root());
  }

  lake::Store& store_;
  std::string warehouse_;
  OptionMap table_defaults_;
  std::string schemas_ = "schema";
};

}  // namespace

Result<std::unique_ptr<columnar::Catalog>> open_catalog(const model::Properties& options,
                                                        lake::Store& store) {
  if (const std::string* metastore = options.find("metastore");
      metastore != nullptr && *metastore != "filesystem") {
    return make_error(ErrorCode::kInvalidConfig,
                      "datalake.paimon.metastore '{}' is not supported; valid values: filesystem",
                      *metastore);
  }
  if (const std::string* lock = options.find("lock.enabled"); lock != nullptr && *lock != "false")
    return make_error(ErrorCode::kInvalidConfig,
                      "datalake.paimon.lock.enabled={} is not supported; remove it", *lock);
  const std::string* warehouse = options.find("warehouse");
  if (warehouse == nullptr || warehouse->empty())
    return Error{ErrorCode::kInvalidConfig,
                 "datalake.paimon.warehouse is not set; set it to a directory or the URI of an object store"};
  constexpr std::string_view kDefaultPrefix = "table-default.";
  OptionMap defaults;
  for (const auto& [key, value] : options) {
    if (key.starts_with(kDefaultPrefix)) defaults[key.substr(kDefaultPrefix.size())] = value;
  }
  return std::unique_ptr<columnar::Catalog>(
      std::make_unique<FileCatalog>(store, lake::normalize_path(*warehouse), std::move(defaults)));
}

}  // namespace strom::paimon

// The Hadoop catalog: WAREHOUSE/DATABASE/TABLE/metadata/vN.metadata.json. Creating version N+1 is the commit.
#include <algorithm>

#include "base/logging.h"
#include "base/object_stores.h"
#include "base/strings.h"
#include "iceberg/files.h"
#include "iceberg/metastore.h"
#include "model/store_settings.h"

namespace strom::iceberg {
namespace {

constexpr int kMaxLoadAttempts = 5;
constexpr int64_t kMaxVersion = INT32_MAX;  // Java's limit

size_t hash_of(ByteView content) { return std::hash<std::string_view>{}(as_text(content)); }

Buffer buffer_of(std::string_view text) { return {text.begin(), text.end()}; }

// 0 unless `text` is a version number.
int64_t version_number(std::string_view text) {
  const int64_t version = parse_integer(text).value_or(0);
  return version > 0 && version <= kMaxVersion ? version : 0;
}

int64_t version_of_file(std::string_view name) {
  if (!name.starts_with('v') || !name.contains(".metadata.json")) return 0;
  return version_number(name.substr(1, name.find('.') - 1));
}

// Whether `next` is the commit of a tiering service to an earlier table in the directory of `previous`.
bool is_late_commit(ByteView previous, ByteView next) {
  const auto parse = [](ByteView content) -> Result<Metadata> {
    return parse_metadata(STROM_TRY(parse_json(as_text(content))));
  };
  const auto late = parse(next);
  if (!late.ok() || as_text(previous).contains(late->uuid)) return false;
  return late->current() != nullptr && late->current()->is_tiering() && parse(previous).ok();
}

// The metadata directory of one table.
class VersionFiles {
 public:
  VersionFiles(lake::Store& store, const std::string& location)
      : store_(store), directory_(location + "/metadata"), hint_(directory_ + "/version-hint.text") {}

  std::string path(int64_t version) const { return fmt::format("{}/v{}.metadata.json", directory_, version); }

  // 0 if the hint is missing or malformed.
  Result<int64_t> hint() const {
    const auto content = STROM_TRY(store_.read(hint_));
    const std::string_view text = content ? as_text(*content) : "";
    return version_number(text.substr(0, text.find_first_of("\r\n")));
  }

  // Readers also look for later versions, so a commit stands without its hint.
  void write_hint(int64_t version) const {
    Status written = remove_checksum(store_, hint_);
    if (written.ok()) written = store_.write(hint_, buffer_of(std::to_string(version)));
    if (!written.ok()) log_warn("iceberg", "failed to write version hint reason={}", written.error().message);
  }

  // 0 if there is no version.
  Result<int64_t> newest_listed() const {
    int64_t newest = 0;
    std::string name;
    for (const fs::FileEntry& entry : STROM_TRY(store_.list(directory_))) {
      if (version_of_file(entry.name) <= newest) continue;
      name = entry.name;
      newest = version_of_file(name);
    }
    if (!name.contains(".gz")) return newest;
    return make_error(ErrorCode::kInvalidTable,
                      "compressed Iceberg metadata is not supported: {}/{}; set the table property "
                      "write.metadata.compression-codec=none",
                      directory_, name);
  }

  // The last of the consecutive versions from `version` on; nullopt if that one is missing.
  Result<std::optional<Buffer>> read_newest(int64_t& version) const {
    auto content = STROM_TRY(store_.read(path(version)));
    while (content) {
      auto next = STROM_TRY(store_.read(path(version + 1)));
      if (!next || STROM_TRY(is_stray(version + 1, *content, *next))) break;
      content = std::move(next);
      ++version;
    }
    return content;
  }

  // A late commit into a recreated directory is removed by its worker, unless that has died. It is no version
  // of the new table.
  Result<bool> is_stray(int64_t version, ByteView previous, ByteView content) const {
    return is_late_commit(previous, content) && !STROM_TRY(store_.read(path(version + 1)));
  }

  // Returns whether the version after `base` was a stray one.
  Result<bool> remove_stray(const Metadata& base) const {
    const auto next = STROM_TRY(store_.read(path(base.version + 1)));
    if (!next || as_text(*next).contains(base.uuid)) return false;
    const auto previous = STROM_TRY(store_.read(path(base.version)));
    if (!previous || hash_of(*previous) != base.content_hash) return false;
    if (!STROM_TRY(is_stray(base.version + 1, *previous, *next))) return false;
    STROM_TRY(store_.remove(path(base.version + 1)));
    return true;
  }

  // Versions are trimmed oldest first, so if `known` still exists, its missing successor was not trimmed.
  Result<bool> is_newest(const Metadata& known) const {
    if (STROM_TRY(store_.read(path(known.version + 1)))) return false;
    const auto content = STROM_TRY(store_.read(path(known.version)));
    return content && hash_of(*content) == known.content_hash;
  }

  // False if another commit came first.
  Result<bool> create(int64_t version, const Buffer& content) const {
    if (STROM_TRY(store_.create(path(version), content))) return true;
    return STROM_TRY(read_existing(store_, path(version))) == content;  // a retry can meet its own file
  }

  // A worker that was paused for long can recreate a version that was trimmed meanwhile. That is no commit,
  // and must not reach the hint, where it would hide the later versions.
  Status check_follows(const Metadata& base) const {
    const auto before = STROM_TRY(store_.read(path(base.version)));
    const bool intact = before && hash_of(*before) == base.content_hash;
    if (intact && STROM_TRY(hint()) <= base.version) return {};
    if (!intact) STROM_TRY(store_.remove(path(base.version + 1)));
    return make_error(ErrorCode::kStorage, "{} was superseded before its commit was confirmed",
                      path(base.version + 1));
  }

  // Deletes the versions that left the metadata log, oldest first, and any older ones that a crash left
  // behind.
  Status trim(int64_t version, const Metadata& base, int64_t previous_versions) const {
    const int64_t last = version - previous_versions - 1;
    const auto log = base.document.find("metadata-log");
    int64_t first = std::min(last, base.version - (log == base.document.end() ? 0 : std::ssize(*log)));
    while (first > 1 && STROM_TRY(store_.read(path(first - 1)))) --first;
    for (int64_t old = std::max<int64_t>(first, 1); old <= last; ++old)
      STROM_TRY(remove_with_checksum(store_, path(old)));
    return {};
  }

  // Deletes all versions up to this one, oldest first.
  Status remove_until(int64_t last) const {
    std::map<int64_t, std::string> names;
    for (const fs::FileEntry& entry : STROM_TRY(store_.list(directory_))) {
      const int64_t version = version_of_file(entry.name);
      if (version > 0 && version <= last) names[version] = entry.name;
    }
    for (const auto& [version, name] : names)
      STROM_TRY(remove_with_checksum(store_, directory_ + "/" + name));
    return {};
  }

 private:
  lake::Store& store_;
  std::string directory_;
  std::string hint_;
};

Result<MetadataPtr> versioned_metadata(Result<Json> document, int64_t version, ByteView content,
                                       const std::string& file) {
  auto metadata = document.ok() ? parse_metadata(std::move(*document)) : document.error();
  if (!metadata.ok()) return in_context(metadata.error(), "{}", file);
  metadata->version = version;
  metadata->content_hash = hash_of(content);
  return std::make_shared<const Metadata>(std::move(*metadata));
}

class HadoopMetastore final : public Metastore {
 public:
  HadoopMetastore(std::string warehouse, lake::Store& store)
      : warehouse_(std::move(warehouse)), store_(store) {}

  // Metadata holds absolute paths, so a copy would write and expire the original's files.
  Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& known) override {
    MetadataPtr metadata = STROM_TRY(read_current(path, known));
    if (!has_moved(path, *metadata)) return metadata;
    return make_error(ErrorCode::kInvalidConfig,
                      "the Iceberg table in {} was moved or copied from {}; run `strom lake repair --yes` on "
                      "its table to rewrite its paths",
                      location(path), metadata->location);
  }

  Result<std::optional<MovedTable>> find_moved(const model::TablePath& path) override {
    const Result<MetadataPtr> metadata = read_current(path, nullptr);
    if (!metadata.ok() && metadata.code() != ErrorCode::kTableNotExist) return metadata.error();
    if (!metadata.ok() || !has_moved(path, **metadata)) return std::optional<MovedTable>();
    return std::optional(MovedTable{*metadata, location(path)});
  }

  Status replace(const model::TablePath& path, const Metadata& base, const Json& document) override {
    STROM_TRY(parse_metadata(document));
    const VersionFiles files = versions_of(path);
    if (!STROM_TRY(files.create(base.version + 1, buffer_of(json::print(document)))))
      return make_error(ErrorCode::kStorage, "another commit to Iceberg table {} came first; retry", path);
    files.write_hint(base.version + 1);
    return files.remove_until(base.version);
  }

  Result<MetadataPtr> poll(const model::TablePath& path, const MetadataPtr& known) override {
    if (known && STROM_TRY(versions_of(path).is_newest(*known))) return known;
    return load(path, known);
  }

  Result<bool> create(const model::TablePath& path, const NewTable& table) override {
    const VersionFiles files = versions_of(path);
    if (STROM_TRY(files.newest_listed()) != 0) return false;  // version 1 may have been trimmed
    Json document = {
        {"format-version", 2},
        {"table-uuid", store_.uuid()},
        {"location", location(path)},
        {"last-sequence-number", 0},
        {"last-updated-ms", store_.now_ms()},
        {"last-column-id", table.last_column_id},
        {"current-schema-id", table.schema.id},
        {"schemas", Json::array({schema_to_json(table.schema)})},
        {"default-spec-id", 0},
        {"partition-specs", Json::array({{{"spec-id", 0}, {"fields", spec_to_json(table.spec)}}})},
        {"last-partition-id", table.spec.back().field_id},
        {"default-sort-order-id", table.sort_order.at("order-id")},
        {"sort-orders", Json::array({table.sort_order})},
        {"properties", table.properties},
        {"current-snapshot-id", -1},
        {"refs", Json::object()},
        {"snapshots", Json::array()},
        {"snapshot-log", Json::array()},
        {"metadata-log", Json::array()},
    };
    if (document["properties"].erase(kFormatVersionProperty) > 0) {
      document.update({{"format-version", 3}, {"next-row-id", 0}});
      document.erase("current-snapshot-id");
    }
    if (!STROM_TRY(files.create(1, buffer_of(json::print(document))))) return false;
    files.write_hint(1);
    return true;
  }

  Status purge(const model::TablePath& path, const Metadata& current) override {
    return lake::remove_all(store_, location(path), versions_of(path).path(current.version));
  }

  std::unique_ptr<columnar::DroppedTables> dropped_tables() override {
    const auto version = [](std::string_view name) -> std::optional<int64_t> {
      constexpr std::string_view kDirectory = "metadata/";
      const int64_t number =
          name.starts_with(kDirectory) ? version_of_file(name.substr(kDirectory.size())) : 0;
      return number > 0 ? std::optional(number) : std::nullopt;
    };
    return columnar::open_dropped_directories(
        store_, {warehouse_, [this](const model::TablePath& path) { return location(path); }, version});
  }

  std::unique_ptr<Metastore> staged(const std::string& /*key*/) override {
    auto view = std::make_unique<HadoopMetastore>(warehouse_, store_);
    view->is_staged_ = true;
    return view;
  }

  Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& base,
                             const Updates& updates) override {
    const VersionFiles files = versions_of(path);
    // An invalid property must not block the commit that corrects it.
    const auto parsed = Options::parse(base.properties);
    const Options options = parsed.ok() ? *parsed : Options{.trim_metadata = false};
    const int64_t version = base.version + 1;
    // An engine that has the table open needs the version that it read last.
    const MetadataLogOptions log{
        .base_file = VersionFiles(store_, location(path)).path(base.version),
        .max_entries = static_cast<size_t>(std::max<int64_t>(options.previous_versions, 1)),
        .now_ms = store_.now_ms(),
        .min_age_ms = options.trim_metadata ? options.max_snapshot_age_ms : 0};
    Json document = STROM_TRY(apply_updates(base, updates, log));
    const auto previous_versions =
        static_cast<int64_t>(std::max(log.max_entries, document["metadata-log"].size()));
    const Buffer content = buffer_of(json::print(document));
    MetadataPtr next =
        STROM_TRY(versioned_metadata(std::move(document), version, content, files.path(version)));
    bool created = STROM_TRY(files.create(version, content));
    if (!created && STROM_TRY(files.remove_stray(base))) created = STROM_TRY(files.create(version, content));
    if (!created) return MetadataPtr();
    STROM_TRY(files.check_follows(base));
    files.write_hint(version);
    if (const Status trimmed =
            options.trim_metadata ? files.trim(version, base, previous_versions) : Status();
        !trimmed.ok()) {
      log_warn("iceberg", "failed to delete old metadata table={} reason={}", path, trimmed.error().message);
    }
    return next;
  }

 private:
  std::string location(const model::TablePath& path) const {
    return fmt::format("{}/{}/{}", warehouse_, path.database, path.table);
  }

  VersionFiles versions_of(const model::TablePath& path) const {
    return {store_,
            is_staged_ ? fmt::format("{}/{}", location(path), columnar::kStagedDirectory) : location(path)};
  }

  bool has_moved(const model::TablePath& path, const Metadata& metadata) const {
    return lake::normalize_path(metadata.location) != lake::normalize_path(location(path));
  }

  Result<MetadataPtr> read_current(const model::TablePath& path, const MetadataPtr& known) const {
    const VersionFiles files = versions_of(path);
    int64_t version = STROM_TRY(files.hint());
    for (int attempt = 0; attempt < kMaxLoadAttempts; ++attempt) {
      if (attempt > 0 || version == 0) version = STROM_TRY(files.newest_listed());
      if (version == 0)
        return make_error(ErrorCode::kTableNotExist, "Iceberg table {} not found in {}", path,
                          location(path));
      const auto content = STROM_TRY(files.read_newest(version));
      if (!content) continue;
      if (known && known->version == version && known->content_hash == hash_of(*content)) return known;
      return versioned_metadata(parse_json(as_text(*content)), version, *content, files.path(version));
    }
    return make_error(ErrorCode::kStorage, "file {} is listed but cannot be read", files.path(version));
  }

  std::string warehouse_;
  lake::Store& store_;
  bool is_staged_ = false;
};

}  // namespace

Result<std::unique_ptr<Metastore>> open_hadoop_metastore(const model::Properties& options,
                                                         lake::Store& store) {
  const std::string warehouse = without_final_slashes(setting_or(options, "warehouse"));
  if (!warehouse.starts_with('/') && !warehouse.contains(":/")) {
    return make_error(ErrorCode::kInvalidConfig,
                      "datalake.iceberg.warehouse is '{}'; expected an absolute path or a URI with {}",
                      warehouse, kObjectStoreSchemes);
  }
  return std::unique_ptr<Metastore>(std::make_unique<HadoopMetastore>(warehouse, store));
}

}  // namespace strom::iceberg

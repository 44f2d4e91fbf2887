#include "catalog/warehouse.h"

#include <charconv>

#include "base/display_text.h"
#include "fs/pending.h"
#include "model/store_settings.h"
#include "objectstore/aws_transport.h"
#include "objectstore/s3_file_system.h"

namespace strom::catalog {

using async::Task;

namespace {

constexpr size_t kMaxServedMetadataBytes = 64 << 20;
constexpr int kMaxListings = 3;
// Engines retry a server error, ClickHouse for a minute and also while it lists the other tables.
constexpr ErrorCode kNotServed = ErrorCode::kLakeStorageNotConfigured;

// Returns the version number at the start of the text, or 0.
int64_t leading_version(std::string_view text) {
  int32_t version = 0;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return std::max(version, 0);
}

// The files vN.metadata.json of one table, during one request.
struct VersionReader {
  using Found = Task<Result<std::optional<LoadedTable>>>;

  fs::FileSystem& files;
  async::EventLoop& loop;
  async::Worker& worker;
  std::string directory;
  Snapshots snapshots;
  async::Deadline deadline;

  std::string path(int64_t version) const { return fmt::format("{}/v{}.metadata.json", directory, version); }

  Found read(int64_t version) const {
    auto content = STROM_CO_TRY(co_await files.read(loop, path(version), deadline));
    if (content && content->size() > kMaxServedMetadataBytes) {
      co_return make_error(ErrorCode::kStorage, "{} has {} bytes, expected at most {}", path(version),
                           content->size(), kMaxServedMetadataBytes);
    }
    if (!content) co_return std::optional<LoadedTable>();
    const auto job = std::make_shared<fs::Pending<Result<TableMetadata>>>(loop);
    worker.submit([job, text = *std::move(content), wanted = snapshots] {
      if (!job->abandoned()) job->set(parse_table_metadata(as_text(text), wanted));
    });
    auto outcome = co_await job->wait(deadline);
    if (!outcome) co_return fs::interrupted(path(version), deadline);
    Result<TableMetadata>& parsed = *outcome;
    if (parsed.ok()) co_return std::optional(LoadedTable{path(version), *std::move(parsed)});
    co_return make_error(ErrorCode::kStorage, "corrupt Iceberg metadata in {}: {}", path(version),
                         parsed.error().message);
  }

  // Returns nothing if the hint is missing or stale. Versions are trimmed oldest first, so the successor is
  // looked for first: if the hinted version exists afterwards, its successor had not been trimmed.
  Found read_hinted() const {
    const auto hint = STROM_CO_TRY(co_await files.read(loop, directory + "/version-hint.text", deadline));
    const int64_t version = hint ? leading_version(as_text(*hint)) : 0;
    if (version == 0) co_return std::optional<LoadedTable>();
    const auto successor = STROM_CO_TRY(co_await files.read(loop, path(version + 1), deadline));
    if (successor) co_return std::optional<LoadedTable>();
    co_return co_await read(version);
  }

  Task<Result<int64_t>> newest_listed() const {
    const auto entries = STROM_CO_TRY(co_await files.list(loop, directory, deadline));
    std::pair<int64_t, bool> newest{0, false};
    for (const fs::FileEntry& entry : entries) {
      const std::string_view name = entry.name;
      if (name.starts_with('v') && (name.ends_with(".metadata.json") || name.ends_with(".metadata.json.gz")))
        newest = std::max(newest, {leading_version(name.substr(1)), name.contains(".gz")});
    }
    if (!newest.second) co_return newest.first;
    co_return make_error(ErrorCode::kStorage,
                         "compressed Iceberg metadata is not supported: version {} in {}; set the table "
                         "property write.metadata.compression-codec=none",
                         newest.first, directory);
  }

  Found read_listed() const {
    for (int attempt = 0; attempt < kMaxListings; ++attempt) {
      const int64_t version = STROM_CO_TRY(co_await newest_listed());
      if (version == 0) co_return std::optional<LoadedTable>();
      auto newest = STROM_CO_TRY(co_await read(version));
      if (!newest) continue;
      // The late commit of a dropped table's worker is no version of the table that took its directory.
      const model::LakeSighting& seen = newest->metadata.sighting;
      if (!seen.snapshot || seen.snapshot != seen.current) co_return newest;
      auto previous = co_await read(version - 1);
      if (previous.ok() && *previous && (*previous)->metadata.uuid != newest->metadata.uuid)
        co_return previous;
      co_return newest;
    }
    co_return make_error(ErrorCode::kRequestTimeOut, "the newest metadata in {} is listed but cannot be read",
                         directory);
  }
};

Status check_table(const std::optional<LoadedTable>& table, const TableSite& site,
                   const model::LakeRecord& before, const model::LakeRecord& after) {
  const model::LakeSighting seen =
      table ? table->metadata.sighting
            : model::LakeSighting{.damage = fmt::format("{} has no Iceberg table", site.directory)};
  const model::LakeLineage lineage = model::judge_lineage(before, after, seen);
  // A worker has more evidence than this one file, and its next commit restores the link.
  if (lineage == model::LakeLineage::kUnproven) {
    return make_error(ErrorCode::kRequestTimeOut,
                      "{}; wait for the next tiering round, or run `strom lake sync {}`",
                      model::describe_lineage(lineage, before, seen), before.path);
  }
  if (const Status sound = model::check_lineage(lineage, before, seen); !sound.ok())
    return Error{kNotServed, sound.error().message};
  STROM_CHECK(table.has_value(), "a missing lake table passed the lineage check");
  const std::string& location = table->metadata.location;
  if (is_in_directory(location, site.directory) && is_in_directory(site.directory, location)) return {};
  return make_error(kNotServed,
                    "the Iceberg table in {} was moved or copied from {}; run `strom lake repair {} --yes` "
                    "to rewrite its paths",
                    site.directory, excerpt(location, 200), before.path);
}

// Blocks to read CA certificates.
Result<std::unique_ptr<fs::FileSystem>> open_store(async::Runtime& runtime, StoreKind kind,
                                                   model::Properties store) {
  // Only a catalog has this option.
  const std::string token = setting_or(store, "s3.session-token");
  store.erase("s3.session-token");
  objectstore::Config config = STROM_TRY(objectstore::Config::of_warehouse(store, kind));
  if (kind == StoreKind::kS3 && config.credentials) config.credentials->session_token = token;
  auto transport = STROM_TRY(objectstore::make_aws_transport(config));
  return objectstore::S3FileSystem::open(runtime, "/", std::move(config), std::move(transport));
}

}  // namespace

Task<Result<LoadedTable>> Warehouse::load(const TableSite& site, Snapshots snapshots, ReadRecord read_record,
                                          async::Deadline deadline) {
  const auto store = STROM_CO_TRY(co_await files(site));
  const VersionReader versions{*store, loop_, worker(), site.directory + "/metadata", snapshots, deadline};
  const model::LakeRecord before = STROM_CO_TRY(co_await read_record());
  auto table = STROM_CO_TRY(co_await versions.read_hinted());
  if (check_table(table, site, before, before).ok()) co_return *std::move(table);
  // The hint may be wrong, or a round may have committed since the record was read.
  table = STROM_CO_TRY(co_await versions.read_listed());
  const model::LakeRecord after = STROM_CO_TRY(co_await read_record());
  STROM_CO_TRY(check_table(table, site, before, after));
  co_return *std::move(table);
}

Task<Result<std::shared_ptr<fs::FileSystem>>> Warehouse::files(const TableSite& site) {
  const std::optional<StoreKind> kind = store_kind_of(site.directory);
  if (!kind) co_return std::shared_ptr<fs::FileSystem>(std::make_shared<fs::LocalFileSystem>(runtime_, "/"));
  const auto is_open = [&] {
    return store_ != nullptr && store_kind_ == kind && store_options_ == site.store;
  };
  if (is_open()) co_return store_;
  auto opened = co_await async::run_on(worker(), loop_, [&runtime = runtime_, kind, options = site.store] {
    return open_store(runtime, *kind, options);
  });
  if (!opened.ok()) co_return Error{ErrorCode::kStorage, opened.error().message};
  if (!is_open()) {
    store_ = *std::move(opened);
    store_kind_ = *kind;
    store_options_ = site.store;
  }
  co_return store_;
}

void Warehouse::shutdown() {
  if (store_ != nullptr) store_->shutdown();
}

async::Worker& Warehouse::worker() {
  if (worker_ == nullptr) worker_ = runtime_.make_writer("http-catalog");
  return *worker_;
}

}  // namespace strom::catalog

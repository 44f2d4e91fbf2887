// For this module's tests: a table (id BIGINT, region STRING, v STRING) in a MemoryStore, and a model of its
// rows.
#pragma once

#include <map>
#include <random>

#include <arrow/api.h>
#include <gtest/gtest.h>

#include "base/endian.h"
#include "columnar/offset_order.h"
#include "format/bucketing.h"
#include "format/change_type.h"
#include "iceberg/catalog.h"
#include "iceberg/file_writer.h"
#include "iceberg/snapshot_writer.h"
#include "iceberg/table_handle.h"
#include "lake/memory_store_testing.h"

namespace strom::iceberg::testing {

using columnar::WriteMode;
using format::ChangeType;

inline constexpr int32_t kBuckets = 2;

// Can fail any call, reads included.
class FaultyStore final : public lake::Store {
 public:
  lake::MemoryStore memory;
  std::function<bool()> fails_to_read;
  std::map<std::string, int64_t> range_bytes;  // that were read, by path

  Result<std::optional<Buffer>> read(const std::string& path) override {
    STROM_TRY(before_read());
    return memory.read(path);
  }
  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override {
    STROM_TRY(before_read());
    range_bytes[path] += static_cast<int64_t>(length);
    return memory.read_range(path, offset, length);
  }
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override {
    STROM_TRY(before_read());
    return memory.list(directory);
  }
  Status write(const std::string& path, Buffer content) override {
    return memory.write(path, std::move(content));
  }
  Result<bool> create(const std::string& path, Buffer content) override {
    return memory.create(path, std::move(content));
  }
  Status upload(const std::string& local, const std::string& path) override {
    return memory.upload(local, path);
  }
  Status remove(const std::string& path) override { return memory.remove(path); }
  int64_t now_ms() override { return memory.now_ms(); }
  uint64_t random() override { return memory.random(); }

 private:
  Status before_read() const {
    if (fails_to_read && fails_to_read()) return make_error(ErrorCode::kRequestTimeOut, "injected timeout");
    return {};
  }
};

struct Change {
  ChangeType type = ChangeType::kInsert;
  int64_t id = 0;
  std::string v;
  std::string region = "eu";
};
using Changes = std::vector<Change>;
// By region and ID. Log tables get distinct IDs.
using Rows = std::map<std::pair<std::string, int64_t>, std::string>;

inline void apply_changes(const Changes& changes, Rows& rows) {
  for (const Change& change : changes) {
    if (change.type == ChangeType::kDelete || change.type == ChangeType::kUpdateBefore) {
      rows.erase({change.region, change.id});
    } else {
      rows[{change.region, change.id}] = change.v;
    }
  }
}

inline int32_t bucket_of_id(int64_t id) {
  Buffer key(sizeof id);
  store_le(key.data(), id);
  return format::iceberg_bucket(key, kBuckets)->value;
}

inline model::TableInfo table_info(bool primary_key, model::Properties properties = {},
                                   model::Properties options = {}) {
  model::SchemaBuilder schema;
  schema.column("id", model::DataType::big_int())
      .column("region", model::DataType::string())
      .column("v", model::DataType::string());
  if (primary_key) schema.primary_key({"id", "region"});
  return {.path = {"db", "t"},
          .schema = schema.build().value(),
          .partition_keys = {"region"},
          .bucket_keys = {"id"},
          .bucket_count = kBuckets,
          .properties = std::move(options),
          .custom_properties = std::move(properties)};
}

class Fixture {
 public:
  explicit Fixture(model::TableInfo table_info) : info(std::move(table_info)) {
    columnar::initialize_arrow().value();
    catalog->create_table(info.path, info.descriptor(), false).value();
    table = open();
  }

  std::unique_ptr<columnar::LakeTable> open() const {
    auto opened = catalog->open_table(info).value();
    opened->set_row_scope(scope);
    return opened;
  }
  MetadataPtr metadata() { return handle.reload().value(); }
  Layout layout() { return Layout::of(*metadata(), info.descriptor()).value(); }
  // The partitions of all specs.
  Buckets buckets() {
    std::map<int32_t, std::vector<ManifestFile>> by_spec;
    for (const ManifestFile& manifest : handle.manifests(metadata()->current()).value())
      by_spec[manifest.spec_id].push_back(manifest);
    Buckets all;
    for (const auto& [id, manifests] : by_spec) {
      for (const auto& [key, files] : handle.buckets(manifests, layout().with_spec(id).value()).value())
        all[key + std::to_string(id)] = files;
    }
    return all;
  }

  // Sets or resets an option, and reopens the table as a worker does.
  Status alter(std::string_view key, const std::optional<std::string>& value) {
    model::TableInfo altered = info;
    model::Properties& changed = key.starts_with("table.") ? altered.properties : altered.custom_properties;
    changed.erase(key);
    if (value) changed.set(key, *value);
    STROM_TRY(catalog->alter_table(info.path, info.descriptor(), altered.descriptor()));
    info = std::move(altered);
    table = open();
    return {};
  }

  columnar::Batch batch_of(const Changes& changes) {
    arrow::Int64Builder ids;
    arrow::Int64Builder offsets;
    arrow::Int64Builder times;
    arrow::StringBuilder regions;
    arrow::StringBuilder values;
    arrow::Int32Builder buckets;
    arrow::Int8Builder types;
    for (const Change& change : changes) {
      const int64_t time_ms = time_of_id ? time_of_id(change.id) : next_offset_;
      STROM_CHECK((times.Append(time_ms) & ids.Append(change.id) & regions.Append(change.region) &
                   values.Append(change.v) & buckets.Append(bucket_of_id(change.id)) &
                   offsets.Append(next_offset_++) & types.Append(static_cast<int8_t>(change.type)))
                      .ok(),
                  "out of memory");
    }
    const auto schema = columnar::change_schema(table_info(info.has_primary_key()).schema.columns());
    return arrow::RecordBatch::Make(
        schema, std::ssize(changes),
        {*ids.Finish(), *regions.Finish(), *values.Finish(), *buckets.Finish(), *offsets.Finish(),
         *(*times.Finish())->View(schema->field(5)->type()), *types.Finish()});
  }

  // Everything of a round but the commit. Each bucket gets its changes in batches of `batch_rows`.
  Result<std::unique_ptr<columnar::Transaction>> stage(columnar::LakeTable& target, const Changes& changes,
                                                       WriteMode mode = WriteMode::kChanges,
                                                       size_t batch_rows = 1000) {
    std::map<std::pair<std::string, int32_t>, std::vector<Changes>> by_bucket;
    for (const Change& change : changes) {
      auto& batches = by_bucket[{change.region, bucket_of_id(change.id)}];
      if (batches.empty() || batches.back().size() == batch_rows) batches.emplace_back();
      batches.back().push_back(change);
    }
    STROM_TRY(target.refresh());
    auto transaction = STROM_TRY(target.begin());
    if (!changelog.empty()) transaction->set_changelog(changelog);
    for (const auto& [bucket, batches] : by_bucket) {
      const auto writer =
          STROM_TRY(transaction->write_bucket({{bucket.first}, bucket.second, 0, is_continued}, mode));
      for (const Changes& batch : batches) STROM_TRY(writer->write(batch_of(batch)));
      STROM_TRY(writer->finish());
    }
    return transaction;
  }

  int64_t round(const Changes& changes, WriteMode mode = WriteMode::kChanges, size_t batch_rows = 1000) {
    apply_changes(changes, model);
    return stage(*table, changes, mode, batch_rows).value()->commit("offsets").value();
  }

  // Compacts, pins and expires, as the worker does after a round.
  Status maintain(const std::string& offsets = "offsets") {
    int64_t registered = STROM_TRY(table->refresh()).value().id;
    if (const auto compaction = STROM_TRY(table->compact([] { return false; })))
      registered = STROM_TRY(compaction->commit(offsets));
    STROM_TRY(table->pin(registered));
    return table->expire(registered);
  }

  // Also checks the splits: their partition and bucket, distinct keys, and a log's order of offsets.
  Rows read(int64_t snapshot, const std::vector<columnar::ColumnRange>& ranges = {}) const {
    const auto schema = *columnar::change_schema(table_info(false).schema.columns())->RemoveField(6);
    Rows rows;
    std::map<std::pair<std::string, int32_t>, int64_t> last_offsets;
    const auto reader = open();
    std::map<std::pair<std::string, int32_t>, std::vector<columnar::Split>> by_bucket;
    for (const columnar::Split& split : reader->plan(snapshot, ranges).value())
      by_bucket[{split.partition[0].get<std::string>(), split.bucket}].push_back(split);
    std::vector<columnar::Split> splits;
    for (const auto& [bucket, own] : by_bucket)
      std::ranges::move(columnar::in_offset_order(own), std::back_inserter(splits));
    for (const columnar::Split& split : splits) {
      auto stream = split.open(schema).value();
      while (const columnar::Batch batch = stream().value()) {
        for (int64_t row = 0; row < batch->num_rows(); ++row) {
          const auto at = [&](int column) { return columnar::value_at(*batch->column(column), row); };
          const auto region = at(1).get<std::string>();
          EXPECT_TRUE(rows.emplace(std::pair(region, at(0).get<int64_t>()), at(2).get<std::string>()).second);
          EXPECT_EQ(split.partition, std::vector{at(1)});
          EXPECT_EQ(split.bucket, at(3).get<int32_t>());
          if (info.has_primary_key()) continue;
          const auto offset = at(4).get<int64_t>();
          EXPECT_LT(std::exchange(last_offsets[{region, split.bucket}], offset), offset);
        }
      }
    }
    return rows;
  }
  Rows read() { return read(metadata()->current()->id); }

  size_t count_files(std::string_view part = "") {
    const auto paths = store.memory.paths();
    return static_cast<size_t>(
        std::ranges::count_if(paths, [&](const auto& path) { return path.contains(part); }));
  }

  FaultyStore store;
  const model::Properties options{{"type", "hadoop"}, {"warehouse", "/lake"}};
  model::TableInfo info;
  std::unique_ptr<columnar::Catalog> catalog = open_catalog(options, store).value();
  std::unique_ptr<Metastore> metastore = open_hadoop_metastore(options, store).value();
  TableHandle handle{*metastore, store, info.path};  // another engine's view
  lake::RowScope scope;                              // of the tables that are opened later
  std::string changelog;                             // that rounds declare
  bool is_continued = true;
  std::unique_ptr<columnar::LakeTable> table;
  Rows model;
  std::function<int64_t(int64_t)>
      time_of_id;  // gives `__timestamp` in milliseconds; by default it is the offset

 private:
  int64_t next_offset_ = 1;
};

inline const model::Properties kShortHistory = {{"iceberg.history.expire.max-snapshot-age-ms", "1000"},
                                                {"iceberg.history.expire.min-snapshots-to-keep", "3"},
                                                {"iceberg.write.metadata.previous-versions-max", "3"},
                                                {"iceberg.commit.manifest.min-count-to-merge", "6"}};

inline Changes inserts(int64_t first, int64_t end, const std::string& value) {
  Changes changes;
  for (int64_t id = first; id < end; ++id) changes.push_back({ChangeType::kInsert, id, value});
  return changes;
}

// Commits as another engine would, or with `summary`, as the Flink job.
inline int64_t commit_foreign(Fixture& fixture, iceberg::Changes changes, StringMap summary = {}) {
  const MetadataPtr base = fixture.metadata();
  StagedFiles staged(fixture.store, "other-");
  Snapshot snapshot{.id = static_cast<int64_t>(fixture.store.random() >> 1),
                    .parent = base->current()->id,
                    .sequence = base->last_sequence + 1,
                    .timestamp_ms = fixture.store.now_ms(),
                    .summary = std::move(summary)};
  if (base->format_version >= 3) snapshot.first_row_id = base->next_row_id;
  write_snapshot(fixture.handle, {base, fixture.layout(), std::move(changes)}, base->current(), staged,
                 snapshot)
      .value();
  staged.keep_all();
  EXPECT_NE(fixture.handle.commit(*base, {.snapshot = snapshot}).value(), nullptr);
  return snapshot.id;
}

// A file with the rows, in the bucket of the first one.
inline FilePtr foreign_file(Fixture& fixture, Content content, const Changes& rows) {
  const Layout layout = fixture.layout();
  StagedFiles staged(fixture.store, "other-");
  const FileWriter writer(fixture.store, staged, layout, {rows[0].region, int64_t{bucket_of_id(rows[0].id)}});
  auto output = writer.open_data(INT64_MAX);
  output.write(fixture.batch_of(rows)).value();
  ContentFile file = *writer.finish_data(output).value().at(0);
  staged.keep_all();
  file.content = content;
  if (content == Content::kEqualityDeletes) file.equality_ids = layout.schema.identifier_ids;
  return std::make_shared<const ContentFile>(file);
}

// Commits a change that Strom itself never makes.
inline void edit_metadata(Fixture& fixture, const std::function<void(Json&)>& edit) {
  const MetadataPtr base = fixture.metadata();
  Json document = base->document;
  edit(document);
  const std::string text = json::print(document);
  fixture.store
      .write(fmt::format("/lake/db/t/metadata/v{}.metadata.json", base->version + 1),
             {text.begin(), text.end()})
      .value();
}

inline void upgrade_by_other_engine(Fixture& fixture) {
  edit_metadata(fixture,
                [](Json& document) { document.update({{"format-version", 3}, {"next-row-id", 0}}); });
}

// Runs `action` once, just before the next version of the metadata is created.
inline void before_next_swap(Fixture& fixture, std::function<void()> action) {
  fixture.store.memory.on_change = [action = std::move(action),
                                    done = false](const std::string& path) mutable {
    if (path.ends_with(".metadata.json") && !std::exchange(done, true)) action();
    return lake::MemoryStore::Fault::kNone;
  };
}

}  // namespace strom::iceberg::testing

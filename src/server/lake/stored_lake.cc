#include "server/lake/stored_lake.h"

#include "base/parse_integer.h"
#include "coordinator/lake/config.h"
#include "coordinator/lake/ports.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/read_nodes.h"
#include "kv/store_loader.h"
#include "model/lake_recovery_phrases.h"
#include "model/node_paths.h"
#include "server/core/context.h"
#include "server/core/id_ranges.h"
#include "server/metadata/dynamic_options.h"
#include "server/storage/batch_stamps.h"
#include "server/storage/kv_snapshots.h"

namespace strom::server {

using async::Task;

namespace {

struct LakeLoad {
  coordinator::LakeBucketRead read;
  kv::StoreLayout layout;
  replica::LakeEnd end;
  std::optional<int32_t> id_column;
  std::string directory;
  std::string scratch;
};

// A row without a time of its own was written before the lake commit, so it never expires too early.
Task<Status> load_lake_page(kv::StoreLoader& loader, model::Timestamp committed, coordinator::LakePage page) {
  std::vector<kv::LoadedRow> rows;
  rows.reserve(page.size());
  for (const coordinator::LakeRow& row : page)
    rows.push_back({row.key, row.value, row.written.value >= 0 ? row.written : committed});
  co_return co_await loader.add(rows);
}

// Metadata from an older backup would hand out the IDs of the lake's rows again.
Task<Status> skip_loaded_ids(Home& home, const model::TableInfo& table, int32_t column, int64_t highest) {
  const int64_t segment = table.options.auto_increment_cache_size;
  // Another engine may have written any number, but the counter must not overflow.
  if (highest == 0 || highest > INT64_MAX / 2) co_return Status();
  const int64_t least = (highest + segment - 1) / segment * segment;
  STROM_CO_TRY(
      co_await reserve_range(home, model::node_paths::auto_increment_counter(table.path, column), 0, least));
  co_return Status();
}

Task<Result<kv::StateMark>> load_from_lake(Home& home, const Services* services, kv::Stores* stores,
                                           LakeLoad load) {
  const ServerFacts& facts = services->facts();
  if (facts.lake == nullptr)
    co_return make_error(ErrorCode::kLakeSnapshotNotExist, "this server was built without a lake catalog");
  const coordinator::LakeConfig config(home.options->current(), facts.remote_data_dir, facts.standalone);
  const model::Timestamp committed = load.end.commit_time.value_or(services->now());
  kv::StoreLoader loader(services->runtime(), home.loop, *stores, load.layout);
  Status done = co_await loader.open(load.scratch);
  if (done.ok()) {
    done = co_await facts.lake->read_bucket(
        load.read, config.child_options(),
        [&](coordinator::LakePage page) { return load_lake_page(loader, committed, std::move(page)); });
  }
  if (done.ok() && load.id_column)
    done = co_await skip_loaded_ids(home, *load.read.table, *load.id_column, loader.highest_id());
  Result<kv::StateMark> mark = kv::StateMark();
  if (done.ok()) mark = co_await loader.checkpoint(load.directory, load.end.offset);
  co_await loader.close();
  STROM_CO_TRY(std::move(done));
  co_return mark;
}

Task<Result<std::set<model::Offset>>> find_in_lake(Home& home, const ServerFacts& facts,
                                                   coordinator::LakeBucketRead read) {
  std::set<model::Offset> found;
  if (facts.lake == nullptr) co_return found;
  const coordinator::LakeConfig config(home.options->current(), facts.remote_data_dir, facts.standalone);
  const auto collect = [&found](const coordinator::LakePage& page) {
    for (const coordinator::LakeRow& row : page)
      found.emplace(parse_integer<int64_t>(as_text(row.key)).value_or(-1));
    return async::ready(Status());
  };
  STROM_CO_TRY(co_await facts.lake->read_bucket(std::move(read), config.child_options(), collect));
  co_return found;
}

Task<Status> commit_lake_rows(KvSnapshots* snapshots, KvSnapshots::Imported imported) {
  if (snapshots == nullptr) co_return make_error(ErrorCode::kStorage, "the server is still starting");
  co_return co_await snapshots->import_checkpoint(std::move(imported));
}

}  // namespace

void StoredLake::connect(const Services& services, kv::Stores& stores,
                         std::function<KvSnapshots*()> snapshots) {
  services_ = &services;
  stores_ = &stores;
  snapshots_ = std::move(snapshots);
}

// Null if the file does not exist.
Task<Result<std::shared_ptr<const model::LakeOffsets>>> StoredLake::read_offsets(model::TablePath path,
                                                                                 model::TableId table,
                                                                                 std::string uri) {
  std::erase_if(files_, [](const auto& entry) { return entry.second.expired(); });
  std::shared_ptr<OffsetsFile> file = files_[uri].lock();
  if (file == nullptr) files_[uri] = file = std::make_shared<OffsetsFile>(services_->loop());
  const auto turn = co_await file->turns.next();
  if (!file->content) {
    const coordinator::LakeOffsetsFiles files(services_->loop(), *services_->facts().remote, path, table);
    file->content = co_await files.read(uri);
  }
  const auto& content = *file->content;
  if (!content.ok()) co_return content.error();
  co_return std::shared_ptr<const model::LakeOffsets>(file, *content ? &**content : nullptr);
}

// A commit deletes the files that it replaces, so a missing one needs a second look at the node.
Task<Result<std::optional<replica::LakeEnd>>> StoredLake::registered_end(model::TablePath path,
                                                                         model::TableBucket bucket) {
  std::string missing;
  while (true) {
    const std::string json = STROM_CO_TRY(co_await services_->home([table = bucket.table](Home& home) {
      return coordinator::read_node(home.metastore, model::node_paths::lake_table(table));
    }));
    if (json.empty()) co_return std::nullopt;
    const model::LakeTableNode node = STROM_CO_TRY(model::LakeTableNode::parse_json(json));
    if (node.latest() == nullptr) co_return std::nullopt;
    const std::string& uri = node.latest()->tiered_file;
    std::shared_ptr<const model::LakeOffsets> stored;
    if (!uri.empty()) {
      if (uri == missing) {
        const coordinator::LakeOffsetsFiles files(services_->loop(), *services_->facts().remote, path,
                                                  bucket.table);
        const Error lost = files.lost(uri);
        if (!node.holds_writes) co_return lost;
        co_return make_error(lost.code, Cause::kRepairing, "table {} {}: {}", path, model::kLakeRepairRuns,
                             lost.message);
      }
      stored = STROM_CO_TRY(co_await read_offsets(path, bucket.table, uri));
      missing = uri;
      if (stored == nullptr) continue;
    }
    const model::LakeOffsets& offsets = stored != nullptr ? *stored : node.inline_offsets;
    const auto found = offsets.find(bucket);
    if (found == offsets.end()) co_return std::nullopt;
    co_return replica::LakeEnd{found->second, node.latest()->id, uri.substr(uri.rfind('/') + 1),
                               node.commit_time};
  }
}

Task<Result<std::set<model::Offset>>> StoredLake::find_records(std::shared_ptr<const model::TableInfo> table,
                                                               model::BucketId bucket, replica::LakeEnd end,
                                                               Records wanted) {
  coordinator::LakeBucketRead read{.table = std::move(table),
                                   .bucket = bucket,
                                   .snapshot = end.snapshot,
                                   .offsets_file = std::move(end.offsets_file),
                                   .records = std::move(wanted)};
  co_return co_await services_->home([&facts = services_->facts(), read = std::move(read)](Home& home) {
    return find_in_lake(home, facts, read);
  });
}

Task<Result<std::vector<replica::BatchStamp>>> StoredLake::stamps(replica::Leadership order) {
  return read_stamps(*services_, *this, std::move(order));
}

Task<Result<kv::StateMark>> StoredLake::checkpoint_rows(replica::Leadership order,
                                                        std::shared_ptr<kv::Table> table,
                                                        replica::LakeEnd end, std::string directory,
                                                        std::string scratch) {
  const model::Column* id_column = table->id_column();
  LakeLoad load{
      .read = {.table = table->info(),
               .partition = order.path.partition,
               .bucket = order.bucket.bucket,
               .bucket_count = order.bucket_count > 0 ? order.bucket_count : table->info()->bucket_count,
               .snapshot = end.snapshot,
               .offsets_file = end.offsets_file},
      .layout = kv::StoreLayout::of(*table),
      .end = end,
      .id_column = id_column != nullptr ? std::optional(id_column->id) : std::nullopt,
      .directory = std::move(directory),
      .scratch = std::move(scratch)};
  co_return co_await services_->home(
      [services = services_, stores = stores_, load = std::move(load)](Home& home) {
        return load_from_lake(home, services, stores, load);
      });
}

Task<Status> StoredLake::commit_snapshot(replica::Leadership order, std::string directory, kv::StateMark mark,
                                         bool tagged_values) {
  KvSnapshots::Imported imported{.bucket = order.bucket,
                                 .path = order.path,
                                 .epoch = order.state.leader_epoch,
                                 .checkpoint = std::move(directory),
                                 .mark = mark,
                                 .tagged_values = tagged_values};
  co_return co_await services_->home([snapshots = snapshots_, imported = std::move(imported)](Home&) {
    return commit_lake_rows(snapshots(), imported);
  });
}

}  // namespace strom::server

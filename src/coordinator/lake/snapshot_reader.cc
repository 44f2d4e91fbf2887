#include "coordinator/lake/snapshot_reader.h"

#include "coordinator/read_nodes.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using model::LakeOffsets;

namespace {

constexpr async::Duration kOffsetsFileTimeout = std::chrono::seconds(20);
constexpr std::string_view kOffsetsFileSuffix = ".offsets";
constexpr size_t kMaxOffsetsUriBytes = 4096;

}  // namespace

LakeOffsetsFiles::LakeOffsetsFiles(async::EventLoop& loop, fs::FileSystem& files,
                                   const model::TablePath& path, model::TableId table)
    : loop_(loop),
      files_(files),
      path_(path),
      table_(table),
      directory_(fmt::format("/{}/metadata/", model::remote_paths::lake_table_dir(path, table))) {}

std::string LakeOffsetsFiles::in_own_root(std::string_view uri) const {
  return fmt::format("{}{}{}", files_.root(), directory_, uri.substr(uri.rfind('/') + 1));
}

Task<Result<std::string>> LakeOffsetsFiles::write(std::string uuid, LakeOffsets offsets) const {
  const model::LakeOffsetsFile file{table_, std::move(offsets)};
  const std::string json = STROM_CO_TRY(file.to_json());
  std::string uri = in_own_root(uuid + std::string(kOffsetsFileSuffix));
  STROM_CO_TRY(co_await files_.write(loop_, uri, Buffer(json.begin(), json.end()),
                                     async::Deadline::after(loop_, kOffsetsFileTimeout)));
  co_return uri;
}

// The configured root comes first: the files may have been moved or copied.
Task<Result<std::optional<LakeOffsets>>> LakeOffsetsFiles::read(std::string uri) const {
  const std::string_view parent = std::string_view(uri).substr(0, uri.rfind('/') + 1);
  if (uri.size() > kMaxOffsetsUriBytes || !parent.ends_with(directory_) ||
      !uri.ends_with(kOffsetsFileSuffix)) {
    co_return make_error(ErrorCode::kUnknownServerError,
                         "invalid lake offsets file '{:.200}' for table {}; expected {}", uri, path_,
                         in_own_root("UUID.offsets"));
  }
  const auto deadline = async::Deadline::after(loop_, kOffsetsFileTimeout);
  std::optional<Buffer> text = STROM_CO_TRY(co_await files_.read(loop_, in_own_root(uri), deadline));
  if (!text && uri != in_own_root(uri)) text = STROM_CO_TRY(co_await files_.read(loop_, uri, deadline));
  if (!text) co_return std::optional<LakeOffsets>();
  auto file = model::LakeOffsetsFile::parse_json(as_text(*text));
  if (!file.ok()) co_return in_context(file.error(), "corrupt lake offsets file {}", uri);
  if (file->table != table_) {
    co_return make_error(ErrorCode::kUnknownServerError, "lake offsets file {} has table ID {}; expected {}",
                         uri, file->table, table_);
  }
  co_return std::optional(std::move(file->offsets));
}

Task<Status> LakeOffsetsFiles::remove(fs::ReleasePermit permit, const std::string& uri) const {
  return fs::release(permit, files_, loop_, in_own_root(uri),
                     async::Deadline::after(loop_, kOffsetsFileTimeout));
}

Error LakeOffsetsFiles::lost(const std::string& uri) const {
  return make_error(
      ErrorCode::kUnknownServerError,
      "lake offsets file {} of table {} not found; check that all servers share remote.data.dir, and "
      "restore the file or run `strom lake repair {} --yes`",
      uri, path_, path_);
}

// A commit deletes the files that it replaces, so a missing one needs a second look at the node.
Task<Result<LakeRegistration>> LakeOffsetsFiles::read_registration(metastore::Metastore& store,
                                                                   LakeSnapshotQuery query) const {
  std::string missing;
  while (true) {
    const auto stored = STROM_CO_TRY(co_await store.get(model::node_paths::lake_table(table_)));
    model::LakeTableNode node;
    if (stored) node = STROM_CO_TRY(model::LakeTableNode::parse_json(as_text(stored->data)));
    const model::LakeSnapshotEntry* entry = query.id         ? node.find(*query.id)
                                            : query.readable ? node.latest_readable()
                                                             : node.latest();
    node.snapshots.resize(entry == nullptr ? 0 : static_cast<size_t>(entry - node.snapshots.data()) + 1);
    if (entry == nullptr) co_return LakeRegistration{std::move(node)};
    const std::string uri = query.readable ? *entry->readable_file : entry->tiered_file;
    if (uri.empty()) co_return LakeRegistration{node, node.inline_offsets};
    if (uri == missing) co_return LakeRegistration{std::move(node), lost(uri)};
    auto offsets = co_await read(uri);
    if (!offsets.ok()) co_return LakeRegistration{std::move(node), offsets.error()};
    if (*offsets) co_return LakeRegistration{std::move(node), **std::move(offsets)};
    missing = uri;
  }
}

Task<Result<RegisteredLakeSnapshot>> LakeOffsetsFiles::read_snapshot(metastore::Metastore& store,
                                                                     LakeSnapshotQuery query) const {
  LakeRegistration read = STROM_CO_TRY(co_await read_registration(store, query));
  if (read.node.latest() == nullptr) {
    co_return make_error(ErrorCode::kLakeSnapshotNotExist, "table {} has no lake snapshot{}", path_,
                         query.id ? fmt::format(" with ID {}", *query.id) : " yet");
  }
  LakeOffsets offsets = STROM_CO_TRY(std::move(read.offsets));
  co_return RegisteredLakeSnapshot{{table_, read.node.latest()->id, std::move(offsets)},
                                   read.node.commit_time};
}

Task<Result<std::string>> read_cluster_id(metastore::Metastore& store) {
  const std::string text = STROM_CO_TRY(co_await read_node(store, std::string(model::ClusterMarker::kNode)));
  if (text.empty()) co_return text;
  co_return STROM_CO_TRY(model::ClusterMarker::parse_json(text)).id;
}

}  // namespace strom::coordinator

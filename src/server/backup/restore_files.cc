#include "server/backup/restore_files.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "async/join.h"
#include "base/crc32c.h"
#include "model/assignment.h"
#include "model/bucket_numbers.h"
#include "model/kv_snapshot_node.h"
#include "model/lake_lineage.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "model/remote_log.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"

namespace strom::server::backup {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentDocumentLoads = 16;
constexpr size_t kListedCopyDamage = 10;

std::string_view file_name_of(std::string_view path) { return path.substr(path.rfind('/') + 1); }

// Adds the buckets of a table or partition, and the offsets at which their files end.
Status count_buckets(const Nodes& nodes, Subject subject, RestoredTable& table) {
  const std::string parent = subject.assignment_node() + "/buckets";
  std::map<std::string, int64_t> ends;
  for (const auto& [path, data] : subtree(nodes, parent)) {
    if (data.empty()) continue;
    int64_t& end = ends[path.substr(0, path.find('/', parent.size() + 1))];
    if (path.ends_with("/remote_logs"))
      end = std::max(end, STROM_TRY(model::RemoteLogNode::parse_json(data)).end.value);
    if (path.contains("/snapshots/"))
      end = std::max(end, STROM_TRY(model::KvSnapshotNode::parse_json(data)).log_offset.value);
  }
  table.buckets += std::ssize(ends);
  for (const auto& [bucket, end] : ends) table.remote_offsets += end;
  return {};
}

// A copy has no write-ahead objects, so a diskless bucket continues at the end of its remote log.
Status cut_tails(Nodes& nodes) {
  constexpr std::string_view kLeaderNode = "/leader_isr";
  for (auto& [path, data] : nodes) {
    if (!path.starts_with("/tabletservers/") || !path.ends_with(kLeaderNode) || data.empty()) continue;
    auto state = STROM_TRY(model::LeaderAndIsr::parse_json(data));
    state.wal = {};
    data = state.to_json();
  }
  return {};
}

// Until the next commit, only the offsets of a dropped partition say that the lake has rows which the servers
// lack. The restored offsets cannot name that partition, so the lake node records it now.
Status note_dropped_partitions(const TableRebase& rebase, std::string_view old_offsets, Nodes& nodes) {
  const auto is_dropped = [&](const auto& entry) {
    return entry.second > model::Offset(0) && entry.first.partition &&
           !rebase.target().partitions.contains(*entry.first.partition);
  };
  const auto old = STROM_TRY(model::LakeOffsetsFile::parse_json(old_offsets));
  const auto stored = nodes.find(node_paths::lake_table(rebase.target().id));
  if (stored == nodes.end() || std::ranges::none_of(old.offsets, is_dropped)) return {};
  auto node = STROM_TRY(model::LakeTableNode::parse_json(stored->second));
  model::note_lake_only_rows(node);
  stored->second = node.to_json();
  return {};
}

}  // namespace

Result<model::TableInfo> table_info_in(const Nodes& nodes, const model::TablePath& path) {
  const auto table = STROM_TRY(model::TableRegistration::parse_json(data_of(nodes, node_paths::table(path))));
  const model::SchemaId id(newest_schema(nodes, path));
  auto schema = model::Schema::parse_json(data_of(nodes, node_paths::schema(path, id)));
  if (!schema.ok()) return make_error(ErrorCode::kCorruptRecord, "table {} has no valid schema", path);
  return model::make_table_info(path, table, {id, *std::move(schema)});
}

Error damaged_copy(std::vector<std::string> damage, std::string_view remedy) {
  std::ranges::sort(damage);
  const size_t count = damage.size();
  if (count > kListedCopyDamage) {
    damage.resize(kListedCopyDamage);
    damage.push_back(fmt::format("and {} more", count - kListedCopyDamage));
  }
  return make_error(ErrorCode::kCorruptRecord,
                    "the copy is incomplete or corrupt, and nothing was changed:\n  {}\n{}",
                    fmt::join(damage, "\n  "), remedy);
}

Status CopiedTables::add(const model::TablePath& path, TableRebase::Target target) {
  const backup_copy::TableCopy* copy = checkpoint_.find_table(path);
  if (copy == nullptr)
    return make_error(ErrorCode::kCorruptRecord, "the checkpoint lists no files of table {}", path);
  Table table{copy, STROM_TRY(TableRebase::make(checkpoint_.nodes, path, std::move(target)))};
  Nodes rebased = STROM_TRY(table.rebase.nodes(checkpoint_.nodes));
  STROM_TRY(cut_tails(rebased));
  nodes_.merge(rebased);
  STROM_TRY(trim_lake_node(table));
  const std::string_view lake = data_of(nodes_, node_paths::lake_table(table.rebase.target().id));
  for (const backup_copy::File& file : copy->files) {
    std::string to = STROM_TRY(table.rebase.file(file.path));
    if (!TableRebase::is_document(to)) {
      moves_.push_back({vault_.path_of(file), std::move(to), file.content.size, file.content.crc32c});
    } else if (!to.ends_with(".offsets") || lake.contains(file_name_of(to))) {
      unread_.push_back({&file, tables_.size(), std::move(to)});
    }
  }
  tables_.push_back(std::move(table));
  return {};
}

// The copy has one snapshot of a lake table, or none of a Lance table.
Status CopiedTables::trim_lake_node(const Table& table) {
  const TableRebase::Target& target = table.rebase.target();
  const auto found = nodes_.find(node_paths::lake_table(target.id));
  if (found == nodes_.end() || found->second.empty()) return {};
  const auto old = STROM_TRY(model::LakeTableNode::parse_json(found->second));
  if (!table.copy->lake) {
    if (old.latest() != nullptr) {
      warnings_.push_back(
          fmt::format("the copy lacks the lake table of {}, so rows that only the lake had are not restored",
                      target.path));
    }
    nodes_.erase(found);
    return {};
  }
  const auto node = model::rebased_lake_node(old, target.lake_root, target.path, target.id);
  found->second = node.to_json();
  if (old.latest() == nullptr || !old.latest()->tiered_file.empty()) return {};
  const model::LakeOffsetsFile offsets{target.id, old.inline_offsets};
  documents_[node.latest()->tiered_file] = STROM_TRY(offsets.to_json());
  return {};
}

Status CopiedTables::add_producers() {
  constexpr model::NumbersKind kKind = model::NumbersKind::kProducer;
  for (const auto& [path, data] : subtree(checkpoint_.nodes, std::string(node_paths::kProducers))) {
    if (data.empty()) continue;
    auto producer = STROM_TRY(model::NumbersNode::parse_json(kKind, data));
    for (auto& [table, uri] : producer.files) {
      const std::string relative = fmt::format(
          "/{}/{}", model::remote_paths::producer_dir(file_name_of(path), table), file_name_of(uri));
      uri = files_.root() + relative;
      for (const backup_copy::File& file : checkpoint_.files) {
        if (file.path.ends_with(relative))
          moves_.push_back({vault_.path_of(file), uri, file.content.size, file.content.crc32c});
      }
    }
    nodes_[path] = producer.to_json(kKind);
  }
  return {};
}

Task<Status> CopiedTables::skip_written() {
  std::set<std::string> directories;
  for (const Table& table : tables_) {
    const TableRebase::Target& target = table.rebase.target();
    const std::string own =
        tables_.size() == 1 ? "/" + model::local_paths::table_dir(target.path, target.id) : "";
    directories.insert({target.root + "/log" + own, target.root + "/kv" + own});
  }
  for (const std::string& directory : directories)
    STROM_CO_TRY(co_await backup_copy::skip_present(loop_, files_, directory, moves_, progress_));
  co_return Status();
}

Task<Status> CopiedTables::load_document(Document document) {
  constexpr ErrorCode kCode = ErrorCode::kCorruptRecord;
  const std::string from = vault_.path_of(*document.file);
  const std::string& original = document.file->path;
  const auto content = STROM_CO_TRY(co_await vault_.files().read(loop_, from));
  if (!content) co_return make_error(kCode, "{} is missing; it held {}", from, original);
  if (fs::Content{content->size(), crc32c(*content)} != document.file->content)
    co_return make_error(kCode, "{} has another size or checksum than expected; it held {}", from, original);
  auto rebased = tables_[document.table].rebase.document(document.to, as_text(*content));
  if (!rebased.ok()) co_return make_error(kCode, "{} is invalid: {}", original, rebased.error().message);
  documents_[document.to] = *std::move(rebased);
  if (!document.to.ends_with(".offsets")) co_return Status();
  co_return note_dropped_partitions(tables_[document.table].rebase, as_text(*content), nodes_);
}

Task<Status> CopiedTables::load_documents(std::vector<std::string>& damage) {
  const auto load = [this](Document document) { return load_document(std::move(document)); };
  for (Status& loaded :
       co_await async::for_each(loop_, std::exchange(unread_, {}), kConcurrentDocumentLoads, load)) {
    if (!loaded.ok() && loaded.code() != ErrorCode::kCorruptRecord) co_return loaded;
    if (!loaded.ok()) damage.push_back(loaded.error().message);
  }
  co_return Status();
}

Task<Result<std::vector<std::string>>> CopiedTables::verify(OnProgress on_progress) {
  std::vector<std::string> damage;
  STROM_CO_TRY(co_await load_documents(damage));
  std::vector<backup_copy::Move> reads = moves_;
  std::vector<size_t> lake_tables;  // of each read after those
  for (size_t i = 0; i < tables_.size(); ++i) {
    if (!tables_[i].copy->lake) continue;
    for (const backup_copy::File& file : tables_[i].copy->lake->files) {
      reads.push_back({vault_.path_of(file), file.path, file.content.size, file.content.crc32c});
      lake_tables.push_back(i);
    }
  }
  backup_copy::Progress progress = progress_;
  backup_copy::TransferOptions options{.from = backup_copy::reader_of(vault_.files(), loop_)};
  options.on_progress = [&] {
    on_progress(progress);
    return Status();
  };
  options.on_damage = [&](const backup_copy::Move& move, const Error& error) {
    damage.push_back(fmt::format("{}; it is needed for {}", error.message, move.to));
  };
  STROM_CO_TRY(co_await backup_copy::transfer(loop_, reads, progress, std::move(options)));
  for (size_t i = 0; i < reads.size(); ++i) {
    if (reads[i].is_done) continue;
    (i < moves_.size() ? moves_[i].is_done : tables_[lake_tables[i - moves_.size()]].has_lake_damage) = true;
  }
  co_return damage;
}

Task<Status> CopiedTables::write(OnProgress on_progress) {
  std::vector<std::string> damage;
  STROM_CO_TRY(co_await load_documents(damage));
  if (!damage.empty()) co_return Error{ErrorCode::kCorruptRecord, damage.front()};
  backup_copy::TransferOptions options{.from = backup_copy::reader_of(vault_.files(), loop_), .to = &files_};
  options.on_progress = [&] {
    on_progress(progress_);
    return Status();
  };
  STROM_CO_TRY(co_await backup_copy::transfer(loop_, moves_, progress_, std::move(options)));
  co_return co_await write_documents(files_, loop_, documents_);
}

Result<std::vector<model::LakeRebase>> CopiedTables::lake_imports(const std::string& cluster) const {
  std::vector<model::LakeRebase> imports;
  for (const Table& table : tables_) {
    if (!table.copy->lake || table.has_lake_damage) continue;
    model::TableInfo info = STROM_TRY(table_info_in(nodes_, table.rebase.target().path));
    std::string owner = model::lake_owner(cluster, info.table_id, info.created);
    model::LakeRebase request{.table = std::move(info), .owner = std::move(owner)};
    const std::string_view node = data_of(nodes_, node_paths::lake_table(request.table.table_id));
    if (!node.empty()) request.node = STROM_TRY(model::LakeTableNode::parse_json(node));
    request.description = table.copy->lake->details;
    for (const backup_copy::File& file : table.copy->lake->files)
      request.objects[file.path] = vault_.path_of(file);
    imports.push_back(std::move(request));
  }
  return imports;
}

std::optional<model::Timestamp> CopiedTables::oldest_segment() const {
  std::optional<model::Timestamp> oldest;
  for (const auto& [uri, content] : documents_) {
    if (!uri.ends_with(model::remote_paths::kManifestSuffix)) continue;
    const auto manifest = model::RemoteLogManifest::parse_json(content).value();
    for (const model::RemoteSegment& segment : manifest.segments)
      oldest = std::min(oldest.value_or(segment.max_timestamp), segment.max_timestamp);
  }
  return oldest;
}

Result<std::vector<RestoredTable>> CopiedTables::describe() const {
  std::vector<RestoredTable> described;
  for (const Table& table : tables_) {
    const TableRebase::Target& target = table.rebase.target();
    RestoredTable one{.path = target.path, .recovery_point = checkpoint_.recovery_point};
    STROM_TRY(count_buckets(nodes_, {.id = target.id.value}, one));
    for (const auto& [old_id, partition] : target.partitions)
      STROM_TRY(count_buckets(nodes_, {true, partition.id.value}, one));
    described.push_back(std::move(one));
  }
  std::ranges::sort(described, {}, &RestoredTable::path);
  return described;
}

}  // namespace strom::server::backup

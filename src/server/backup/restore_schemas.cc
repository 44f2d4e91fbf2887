#include "server/backup/restore_schemas.h"

#include <set>

#include "async/join.h"
#include "model/node_paths.h"
#include "server/schemas/remote_copies.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr size_t kConcurrentCopyReads = 16;

struct CopyMerge {
  Nodes& nodes;
  Findings& findings;
  int64_t next_id = 1;
  std::set<int32_t> erased = {};

  Status add_file(const std::string& name, const Result<std::optional<Nodes>>& file) {
    const auto id = schemas::id_of_file(name);
    if (id) next_id = std::max(next_id, schemas::next_id_after(*id));
    const std::string path = id ? schemas::schema_node(*id)
                                : schemas::subject_node(name.substr(schemas::kSubjectFilePrefix.size()));
    if (file.code() == ErrorCode::kCorruptRecord) {
      (id && nodes.contains(path) ? findings.warnings : findings.damage).push_back(file.error().message);
      return {};
    }
    if (!file.ok()) return file.error();
    if (!file->has_value()) return {};
    const std::string_view data = data_of(**file, path);
    if (data.empty()) {
      if (id) erased.insert(*id);
    } else if (const auto [node, added] = nodes.try_emplace(path, data); !added && !id) {
      const schemas::Subject copy = STROM_TRY(schemas::parse_subject(data));
      if (copy.modified_ms() > STROM_TRY(schemas::parse_subject(node->second)).modified_ms())
        node->second = data;
    }
    return {};
  }

  // A checkpoint does not read the nodes at one instant, so a version may lack its schema.
  void check_subject(const std::string& path, const schemas::Subject& merged, std::set<int32_t>& used) {
    schemas::Subject subject = merged;
    subject.clear_versions();
    for (const schemas::Version& version : merged.versions()) {
      next_id = std::max(next_id, schemas::next_id_after(version.id()));
      if (nodes.contains(schemas::schema_node(version.id()))) {
        used.insert(version.id());
        *subject.add_versions() = version;
      } else if (!erased.contains(version.id())) {
        findings.damage.push_back(fmt::format("schema {}, version {} of subject '{}', is missing",
                                              version.id(), version.version(), subject.name()));
      }
    }
    nodes[path] = schemas::encode_node(subject);
    if (schemas::is_unused(subject)) nodes.erase(path);
  }

  Status finish() {
    std::set<int32_t> used;
    for (const auto& [path, data] : subtree(nodes, model::node_paths::kRegistrySubjects)) {
      if (!data.empty()) check_subject(path, STROM_TRY(schemas::parse_subject(data)), used);
    }
    for (const auto& [path, data] : subtree(nodes, model::node_paths::kRegistrySchemas)) {
      if (data.empty()) continue;
      const int32_t id = STROM_TRY(schemas::parse_schema(data)).id();
      next_id = std::max(next_id, schemas::next_id_after(id));
      if (erased.contains(id) && !used.contains(id)) nodes.erase(path);
    }
    if (nodes.contains(model::node_paths::kRegistryHead))
      next_id =
          std::max(next_id, STROM_TRY(schemas::parse_head(nodes[model::node_paths::kRegistryHead])).next_id);
    nodes[model::node_paths::kRegistryHead] = schemas::encode_node(schemas::Head{.next_id = next_id});
    return {};
  }
};

}  // namespace

Task<Status> merge_schema_copies(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                 Nodes& nodes, Findings& findings) {
  const std::string directory = async::join_path(root, schemas::kCopiesDir);
  std::vector<std::string> names;
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files.list(loop, directory))) {
    const bool is_subject = entry.name.starts_with(schemas::kSubjectFilePrefix) && !entry.name.contains('.');
    if (is_subject || schemas::id_of_file(entry.name)) names.push_back(entry.name);
  }
  if (names.empty() && !nodes.contains(model::node_paths::kRegistryHead)) co_return Status();
  const auto copies = co_await async::for_each(
      loop, names, kConcurrentCopyReads,
      [&](const std::string& name) { return read_archive(files, loop, async::join_path(directory, name)); });
  CopyMerge merge{nodes, findings};
  for (size_t i = 0; i < names.size(); ++i) STROM_CO_TRY(merge.add_file(names[i], copies[i]));
  co_return merge.finish();
}

}  // namespace strom::server::backup

#include "tests/sim/remote_auditor.h"

#include "model/node_paths.h"
#include "remote/segment_reader.h"

namespace strom::sim {

using model::Offset;
using model::TableBucket;

RemoteAuditor::RemoteAuditor(History& history, SimCluster& cluster, SimObjectStore& store,
                             std::vector<TableBucket> buckets)
    : history_(history), cluster_(cluster), store_(store), buckets_(std::move(buckets)) {
  store_.before_delete = [this](const std::string& uri) {
    if (is_needed(uri)) history_.violated("{} is deleted, but a committed manifest needs it", uri);
  };
}

const RemoteAuditor::Committed& RemoteAuditor::committed(const TableBucket& bucket) {
  Committed& known = committed_[bucket];
  const auto* entry = cluster_.metadata().tree().find(model::node_paths::remote_logs(bucket));
  if (entry == nullptr || entry->node.data.empty()) return known;
  const std::string path = model::RemoteLogNode::parse_json(as_text(entry->node.data)).value().manifest_path;
  if (path == known.manifest) return known;
  const Buffer* text = store_.find(path);
  if (text == nullptr) {
    history_.violated("bucket {}: the committed manifest {} is missing", bucket, path);
    return known;
  }
  const auto manifest = model::RemoteLogManifest::parse_json(as_text(*text)).value();
  const std::string directory = async::parent_path(async::parent_path(path));
  Committed next{.manifest = path};
  for (const model::RemoteSegment& segment : manifest.segments) {
    if (segment.logical_start != next.end)
      history_.violated("bucket {}: the manifest has a gap from {} to {}", bucket, next.end,
                        segment.logical_start);
    next.end = segment.logical_end;
    const std::string& added = *next.directories.insert(directory + "/" + segment.id).first;
    if (!known.directories.contains(added)) check_segment(bucket, directory, segment);
  }
  if (next.end < known.end)
    history_.violated("bucket {}: the remote end went back from {} to {}", bucket, known.end, next.end);
  known = std::move(next);
  return known;
}

void RemoteAuditor::check_segment(const TableBucket& bucket, const std::string& directory,
                                  const model::RemoteSegment& segment) {
  const std::string file = remote::segment_file(directory, segment, model::local_paths::LogFileKind::kLog);
  const Buffer* records = store_.find(file);
  if (records == nullptr)
    return history_.violated("bucket {}: the committed segment {} is missing", bucket, file);
  const Offset end = history_.read(bucket, segment.start, *records);
  if (end != segment.end)
    history_.violated("bucket {}: {} ends at {}, expected {}", bucket, file, end, segment.end);
}

bool RemoteAuditor::is_needed(const std::string& uri) {
  return std::ranges::any_of(buckets_, [&](const TableBucket& bucket) {
    const Committed& log = committed(bucket);
    return uri == log.manifest || log.directories.contains(async::parent_path(uri));
  });
}

Offset RemoteAuditor::readable_end(const TableBucket& bucket) { return committed(bucket).end; }

size_t RemoteAuditor::segments() {
  size_t count = 0;
  for (const TableBucket& bucket : buckets_) count += committed(bucket).directories.size();
  return count;
}

std::vector<std::string> RemoteAuditor::orphans() {
  std::vector<std::string> uris = store_.uris_under("s3://bucket/root/log/");
  std::erase_if(uris, [this](const std::string& uri) { return is_needed(uri); });
  return uris;
}

}  // namespace strom::sim

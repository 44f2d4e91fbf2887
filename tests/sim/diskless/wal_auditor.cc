#include "tests/sim/diskless/wal_auditor.h"

#include <charconv>

#include "base/contains.h"

namespace strom::sim {

using model::Offset;
using model::TableBucket;
using remote::wal::Chunk;

namespace {

Offset span_end(const model::WalTail& tail, size_t index) {
  return index + 1 < tail.spans.size() ? tail.spans[index + 1].start : Offset(INT64_MAX);
}

}  // namespace

std::optional<remote::wal::ObjectName> wal_object_name(std::string_view uri) {
  if (!uri.starts_with(kWalDirectory)) return std::nullopt;
  uri.remove_prefix(kWalDirectory.size());
  remote::wal::ObjectName name{.stream = uri.substr(0, uri.find('/'))};
  if (!model::wal_stream_owner(name.stream)) return std::nullopt;
  uri.remove_prefix(name.stream.size() + 1);
  if (std::from_chars(uri.data(), uri.data() + uri.size(), name.number).ec != std::errc())
    return std::nullopt;
  return name;
}

WalAuditor::WalAuditor(History& history, SimCluster& cluster, SimObjectStore& store,
                       std::vector<TableBucket> buckets)
    : history_(history),
      cluster_(cluster),
      store_(store),
      buckets_(std::move(buckets)),
      remote_(history, cluster, store, buckets_) {
  store_.before_delete = [this, check_segments = store_.before_delete](const std::string& uri) {
    if (uri.starts_with(kWalDirectory)) check_deletion(uri);
    if (uri.contains("root/log/")) check_segments(uri);
  };
}

std::vector<Chunk> WalAuditor::chunks_of(const std::string& uri) const {
  const auto name = wal_object_name(uri);
  const Buffer* bytes = store_.find(uri);
  if (!name || bytes == nullptr) return {};
  const auto index = remote::wal::parse_index(*name, *bytes, bytes->size()).value();
  size_t position = remote::wal::index_size(*bytes).value();
  std::vector<Chunk> chunks;
  for (const remote::wal::Entry& entry : index.entries) {
    chunks.push_back({entry, Slice::copy(ByteView(*bytes).subspan(position, entry.bytes))});
    position += entry.bytes;
  }
  return chunks;
}

void WalAuditor::check_deletion(const std::string& uri) {
  if (uri.contains("/seal-")) history_.violated("the seal {} is deleted", uri);
  if (wal_object_name(uri)) ++deletions_;
  for (const auto& [entry, batches] : chunks_of(uri)) {
    const TableBucket& bucket = entry.term.bucket;
    if (!contains(buckets_, bucket) || entry.end <= remote_.readable_end(bucket)) continue;
    const model::WalTail tail = cluster_.leadership(bucket).value().wal;
    for (size_t i = 0; i < tail.spans.size(); ++i) {
      if (tail.spans[i].epoch == entry.term.epoch && entry.base < span_end(tail, i) && !has_copy(uri, entry))
        history_.violated("{} is deleted, but bucket {} needs its offset {}", uri, bucket, entry.end - 1);
    }
  }
}

bool WalAuditor::has_copy(const std::string& uri, const remote::wal::Entry& original) const {
  Streams streams = read_streams(uri);
  Offset end = original.base;
  for (const auto& [entry, batches] : streams[std::string(wal_object_name(uri).value().stream)]) {
    if (entry.term == original.term && entry.base <= end) end = std::max(end, entry.end);
  }
  return end >= original.end;
}

// An object before its stream's start marker counts as deleted.
WalAuditor::Streams WalAuditor::read_streams(std::string_view except) const {
  const std::vector<std::string> uris = store_.uris_under(kWalDirectory);
  std::map<std::string, uint64_t> starts;
  for (const std::string& uri : uris) {
    if (uri.contains("/start-"))
      starts[async::parent_path(uri)] = std::stoull(uri.substr(uri.rfind('-') + 1));
  }
  Streams streams;
  for (const std::string& uri : uris) {
    const auto name = wal_object_name(uri);
    if (name && uri != except && name->number >= starts[async::parent_path(uri)])
      std::ranges::move(chunks_of(uri), std::back_inserter(streams[std::string(name->stream)]));
  }
  return streams;
}

void WalAuditor::check_bucket(const TableBucket& bucket, Streams& streams) {
  const model::WalTail tail = cluster_.leadership(bucket).value().wal;
  Offset end = remote_.readable_end(bucket);
  if (tail.consolidated != end)
    history_.violated("bucket {}: the remote log ends at {}, but the tail is {}", bucket, end,
                      tail.to_json());
  const Offset known = history_.known_end(bucket);
  for (size_t i = 0; i < tail.spans.size(); ++i) {
    const remote::wal::Term term{bucket, tail.spans[i].epoch};
    for (const auto& [entry, batches] : streams[tail.spans[i].stream]) {
      if (entry.term != term || entry.base > end) continue;
      end = std::max(end, std::min(entry.end, span_end(tail, i)));
      if (entry.end <= std::min(known, span_end(tail, i))) history_.read(bucket, entry.base, batches.view());
    }
  }
  if (end >= known) return;
  history_.violated("bucket {}: clients know the offsets before {}, but the store ends at {}; the tail is {}",
                    bucket, known, end, tail.to_json());
}

void WalAuditor::look() {
  Streams streams = read_streams();
  for (const TableBucket& bucket : buckets_) check_bucket(bucket, streams);
}

}  // namespace strom::sim

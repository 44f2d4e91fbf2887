#include "server/backup/restore_wal.h"

#include <algorithm>

#include "async/join.h"
#include "remote/wal/scanner.h"
#include "server/backup/descriptor_files.h"

namespace strom::server::backup {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kConcurrentSeals = 16;

std::string closed_marker_of(const remote::wal::Stream& stream) { return stream.directory() + "/closed"; }

Task<Status> seal_whole_stream(remote::wal::Stream stream) {
  co_return co_await stream.seal({.whole_stream = true});
}

}  // namespace

Task<Status> mark_stream_closed(const remote::wal::Stream& stream, uint64_t objects) {
  const auto& [files, loop, deadline] = stream.store();
  Nodes marker;
  set_counter(marker, fmt::format("{}/{}", model::kWalFloorsNode, stream.name()),
              static_cast<int64_t>(objects));
  return files.write(loop, closed_marker_of(stream), encode_archive(marker), deadline);
}

Task<Status> seal_all_streams(remote::wal::Store store) {
  std::vector<std::string> names = STROM_CO_TRY(co_await store.streams());
  const auto seal = [&store](std::string name) { return seal_whole_stream({store, std::move(name)}); };
  for (Status& sealed : co_await async::for_each(store.loop, std::move(names), kConcurrentSeals, seal))
    STROM_CO_TRY(std::move(sealed));
  co_return Status();
}

Task<Status> WalSurvey::read(remote::wal::Store store, const Nodes& nodes) {
  directory_ = store.directory();
  for (const std::string& name : STROM_CO_TRY(co_await store.streams())) {
    auto file = co_await read_archive(store.files, store.loop, closed_marker_of({store, name}));
    if (file.code() == ErrorCode::kCorruptRecord) file = std::optional<Nodes>();
    const Nodes marker = STROM_CO_TRY(std::move(file)).value_or(Nodes());
    const std::string node = fmt::format("{}/{}", model::kWalFloorsNode, name);
    if (marker.contains(node)) closed_.insert(name);
    const int64_t floor = STROM_CO_TRY(counter_of(marker.contains(node) ? marker : nodes, node));
    remote::wal::Scanner scanner({store, name}, static_cast<uint64_t>(floor),
                                 [](const remote::wal::Entry&) { return false; });
    while (true) {
      const auto objects = STROM_CO_TRY(co_await scanner.next());
      if (objects.empty()) break;
      for (const remote::wal::ScannedObject& object : objects) {
        for (const remote::wal::Chunk& chunk : object.chunks) add(name, chunk.entry, object.follows_gap);
      }
    }
    damage_[name] = scanner.damage();
  }
  co_return Status();
}

void WalSurvey::add(const std::string& stream, const remote::wal::Entry& entry, bool follows_gap) {
  FoundSpan& found = spans_[entry.term.bucket][entry.term.epoch];
  if (found.runs.empty()) found.span = {stream, entry.term.epoch, entry.term_start};
  if (found.runs.empty() || found.runs.back().end != entry.base)
    found.runs.push_back({entry.base, entry.end, follows_gap});
  found.runs.back().end = entry.end;
}

std::vector<model::TableBucket> WalSurvey::buckets() const {
  std::vector<model::TableBucket> all;
  all.reserve(spans_.size());
  for (const auto& [bucket, spans] : spans_) all.push_back(bucket);
  return all;
}

std::string WalSurvey::damage_of(const std::string& stream) const {
  if (stream.empty()) return "";
  const auto found = damage_.find(stream);
  return found != damage_.end() ? found->second : fmt::format("{}/{} is missing", directory_, stream);
}

WalSurvey::RestoredTail WalSurvey::restore(const model::TableBucket& bucket, const model::LeaderAndIsr& old,
                                           Offset remote_end, model::LeaderEpoch epoch) const {
  Spans found = spans_.contains(bucket) ? spans_.at(bucket) : Spans();
  RestoredTail restored{.tail = {.consolidated = remote_end, .spans = old.wal.spans}, .damage = {}};
  model::WalTail& tail = restored.tail;
  for (const auto& [later, one] : found) {
    if (later > tail.last_epoch() && later < epoch) tail.attach(one.span);
  }
  tail.consolidate(old.wal.consolidated);
  const auto lack = [](Offset from, Offset to) {
    return fmt::format("remote storage lacks the offsets {} to {}", from, to - 1);
  };
  // After an accepted loss, the log may have continued past a gap.
  if (tail.consolidated > remote_end && old.loss_epoch < model::LeaderEpoch(0))
    restored.damage = lack(remote_end, tail.consolidated);
  Offset end = tail.consolidated;
  for (size_t i = 0; i < tail.spans.size(); ++i) {
    const model::WalSpan& span = tail.spans[i];
    const bool is_open = i + 1 == tail.spans.size();
    const Offset limit = is_open ? Offset(INT64_MAX) : tail.spans[i + 1].start;
    if (end < span.start) {
      restored.damage = lack(end, span.start);
      break;
    }
    for (const Run& run : found[span.epoch].runs) {
      if (run.base <= end) end = std::max(end, std::min(run.end, limit));
      if (run.base > end && is_open && !run.follows_gap) restored.damage = lack(end, run.base);
    }
    if (end < limit && !damage_of(span.stream).empty()) {
      restored.damage = damage_of(span.stream);
      break;
    }
  }
  STROM_CHECK(end >= remote_end, "INV-15: bucket {} would reuse the offsets from {}", bucket, end);
  restored.is_proven = !tail.spans.empty() && closed_.contains(tail.spans.back().stream);
  tail.attach({"", epoch, end});
  return restored;
}

}  // namespace strom::server::backup

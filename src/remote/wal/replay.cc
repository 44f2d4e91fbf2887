#include "remote/wal/replay.h"

#include <algorithm>

#include "async/join.h"
#include "base/crc32c.h"
#include "format/log_batch.h"
#include "remote/wal/scanner.h"

namespace strom::remote::wal {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kConcurrentSinks = 64;

class ReplayCursor {
 public:
  explicit ReplayCursor(Replay replay) : replay_(std::move(replay)) {}

  bool is_finished() const { return ended_ || !failure_.ok() || has_reached_end(); }
  bool wants(const Entry& entry) const {
    return !is_finished() && entry.end > replay_.from && entry.base < replay_.until.value_or(entry.end);
  }

  void take(const Stream& stream, const ScannedObject& object, const Chunk& chunk) {
    if (!wants(chunk.entry)) return;
    if (chunk.entry.base > replay_.from) {
      // An object after a gap was never acknowledged, unless the scanner finds that the gap is damage.
      if (!object.follows_gap) damage_ = lack(stream, chunk.entry.base);
      ended_ = true;
    } else if (const Status taken = take_batches(chunk); !taken.ok()) {
      damage_ = fmt::format("{} is corrupt: {}", stream.object_path(object.number), taken.error().message);
      ended_ = true;
    }
  }

  Task<Status> flush() {
    if (!batches_.empty()) failure_ = co_await replay_.sink(Slice::own(std::exchange(batches_, {})));
    co_return failure_;
  }

  // Damage to the stream does not concern a closed span that is complete.
  Status outcome(const Stream& stream, const Result<std::string>& stream_damage) const {
    if (!failure_.ok() || has_reached_end()) return failure_;
    if (!stream_damage.ok()) return stream_damage.error();
    std::string damage = stream_damage->empty() ? damage_ : *stream_damage;
    if (damage.empty() && replay_.until) damage = lack(stream, *replay_.until);
    return damage.empty() ? Status() : Error{ErrorCode::kCorruptRecord, std::move(damage)};
  }

 private:
  bool has_reached_end() const { return replay_.until && replay_.from >= *replay_.until; }

  std::string lack(const Stream& stream, Offset end) const {
    return fmt::format("{} lacks the offsets {} to {}", stream.directory(), replay_.from, end - 1);
  }

  Status take_batches(const Chunk& chunk) {
    ByteView rest = chunk.batches.view();
    if (crc32c(rest) != chunk.entry.crc)
      return Error{ErrorCode::kCorruptRecord, "its batches fail the checksum"};
    while (!rest.empty() && !has_reached_end()) {
      const auto batch = STROM_TRY(format::LogBatchHeader::parse(rest));
      const bool is_new = batch.next_offset() > replay_.from;
      if (batch.size > rest.size() || (is_new && batch.base_offset != replay_.from))
        return make_error(ErrorCode::kCorruptRecord, "no batch starts at offset {}", replay_.from);
      if (is_new) {
        append(batches_, rest.first(batch.size));
        replay_.from = batch.next_offset();
      }
      rest = rest.subspan(batch.size);
    }
    return {};
  }

  Replay replay_;  // its `from` advances
  Buffer batches_;
  bool ended_ = false;
  std::string damage_;
  Status failure_;
};

using ReplayCursors = std::map<Term, ReplayCursor>;

// Returns the damage of the stream.
Task<Result<std::string>> feed_cursors(const Stream& stream, uint64_t floor, Seal seal,
                                       ReplayCursors& cursors) {
  if (!seal.epochs.empty()) STROM_CO_TRY(co_await stream.seal(std::move(seal)));
  Scanner scanner(stream, floor, [&cursors](const Entry& entry) {
    const auto found = cursors.find(entry.term);
    return found != cursors.end() && found->second.wants(entry);
  });
  std::vector<ReplayCursor*> all;
  all.reserve(cursors.size());
  for (auto& [term, cursor] : cursors) all.push_back(&cursor);
  while (true) {
    std::vector<ScannedObject> objects = STROM_CO_TRY(co_await scanner.next());
    if (objects.empty()) co_return scanner.damage();
    for (ScannedObject& object : objects) {
      for (const Chunk& chunk : std::exchange(object.chunks, {})) {
        if (const auto found = cursors.find(chunk.entry.term); found != cursors.end())
          found->second.take(stream, object, chunk);
      }
    }
    co_await async::for_each(stream.store().loop, all, kConcurrentSinks,
                             [](ReplayCursor* cursor) { return cursor->flush(); });
  }
}

}  // namespace

Task<std::vector<Status>> replay_stream(Stream stream, uint64_t floor, std::vector<Replay> replays) {
  Seal seal;
  ReplayCursors cursors;
  for (const Replay& replay : replays) {
    if (!replay.until) seal.add(replay.term);
    const bool is_new = cursors.try_emplace(replay.term, replay).second;
    STROM_CHECK(is_new, "bucket {} is replayed twice at once", replay.term.bucket);
  }
  const Result<std::string> damage = co_await feed_cursors(stream, floor, std::move(seal), cursors);
  std::vector<Status> outcomes;
  outcomes.reserve(replays.size());
  for (const Replay& replay : replays) outcomes.push_back(cursors.at(replay.term).outcome(stream, damage));
  co_return outcomes;
}

}  // namespace strom::remote::wal

#include "remote/wal/writer.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"

namespace strom::remote::wal {

using async::Task;

namespace {

constexpr size_t kPutsWhileFailing = 4;
// Fewer objects save too few requests.
constexpr size_t kMinPackedObjects = kPackObjects / 4;
constexpr async::Duration kPauseAfterFailure = std::chrono::milliseconds(250);

}  // namespace

Writer::Writer(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files, Source& source,
               Config config)
    : runtime_(runtime),
      source_(source),
      config_(std::move(config)),
      scope_(loop),
      stream_({files, loop, scope_.until_stopped()}, config_.stream),
      changed_(loop) {
  scope_.spawn(make_objects());
  scope_.spawn(commit_objects());
}

// A store that fails or throttles gets fewer requests, and the waiting batches make larger objects.
bool Writer::has_room() const {
  size_t puts = 0;
  uint64_t bytes = 0;
  for (const Upload& upload : uploads_) {
    if (upload.stored) continue;
    ++puts;
    bytes += upload.bytes;
  }
  return uploads_.size() < kMaxUncommittedObjects && bytes + kObjectBytes <= kMaxBytesInFlight &&
         (last_error_.empty() || puts < kPutsWhileFailing);
}

// The interval counts from the previous object, so the first write after a pause does not wait for it.
Task<void> Writer::make_objects() {
  async::Instant due = scope_.loop().now();
  while (!scope_.stopping()) {
    const size_t waiting = source_.waiting_bytes();
    if (waiting == 0 || !has_room()) {
      co_await changed_.wait(scope_.until_stopped());
    } else if (waiting < kObjectBytes && scope_.loop().now() < due) {
      co_await changed_.wait(scope_.until_stopped().earlier(due));
    } else {
      const auto turn = co_await collecting_.next();
      Upload next{.entries = {}, .began = scope_.loop().now()};
      std::vector<Chunk> chunks = co_await source_.collect(stream_.name());
      if (chunks.empty()) continue;
      due = next.began + config_.interval;
      for (const Chunk& chunk : chunks) {
        next.entries.push_back(chunk.entry);
        next.bytes += chunk.entry.bytes;
      }
      uploads_.push_back(std::move(next));
      scope_.spawn(upload(committed_ + uploads_.size() - 1, std::move(chunks)));
    }
  }
}

// Every attempt writes the same bytes, because a failed one may still take effect.
Task<void> Writer::upload(uint64_t number, std::vector<Chunk> chunks) {
  const uint64_t stored_before = committed_ + stored_prefix();
  const auto& [files, loop, deadline] = stream_.store();
  const auto encode = [&] {
    const std::vector<Chunk> taken = std::move(chunks);
    Buffer bytes = encode_object({stream_.name(), number}, stored_before, taken);
    const uint32_t crc = object_crc(bytes, taken);
    return std::pair(Slice::own(std::move(bytes)), crc);
  };
  const auto [object, crc] = co_await async::run_on(runtime_.pool(), loop, encode);
  const size_t bytes = object.size();
  while (!scope_.stopping()) {
    const Status written =
        co_await files.write_shared(loop, stream_.object_path(number), object, crc, deadline);
    if (!written.ok()) {
      co_await pause_after(written.error());
      continue;
    }
    config_.metrics.puts.add();
    config_.metrics.bytes.add(static_cast<double>(bytes));
    STROM_CHECK(number >= committed_, "INV-15: object {} was committed before it was stored", number);
    Upload& done = uploads_[number - committed_];
    done.bytes = bytes;
    done.stored = true;
    if (bytes <= kMaxPackedObjectBytes) done.packable = object;
    changed_.notify_all();
    co_return;
  }
}

size_t Writer::stored_prefix() const {
  return static_cast<size_t>(std::ranges::find(uploads_, false, &Upload::stored) - uploads_.begin());
}

Task<void> Writer::commit_objects() {
  Seal news;
  while (!scope_.stopping()) {
    const size_t stored = stored_prefix();
    const uint64_t requested = requested_checks_;
    if (stored == 0 && requested == finished_checks_) {
      co_await changed_.wait(scope_.until_stopped());
      continue;
    }
    const Status checked = co_await read_seals(news);
    if (checked.code() == ErrorCode::kCorruptRecord) end(checked.error().message);
    if (sealed_.whole_stream) end("`strom cluster restore` has sealed it");
    if (!checked.ok()) co_await pause_after(checked.error());
    if (!checked.ok() || scope_.stopping()) continue;
    std::vector<Entry> entries;
    for (size_t i = 0; i < stored; ++i) {
      STROM_CHECK(uploads_.front().stored, "INV-15: object {} is committed before it is stored", committed_);
      backlog_.add(uploads_.front().entries, uploads_.front().bytes, scope_.loop().now());
      std::ranges::copy_if(uploads_.front().entries, std::back_inserter(entries),
                           [this](const Entry& entry) { return !sealed_.covers(entry.term); });
      add_to_pack(committed_, std::move(uploads_.front().packable));
      sizes_[committed_++] = uploads_.front().bytes;
      uploads_.pop_front();
      last_commit_ = scope_.loop().now();
    }
    for (const Entry& entry : entries) backlog_.note_committed(entry);
    STROM_CHECK(backlog_.open().end == committed_, "the backlog does not end at object {}", committed_);
    if (stored > 0 && !std::exchange(last_error_, {}).empty()) {
      log_info("wal", "write-ahead log resumed stream={}", stream_.name());
      config_.on_failure(last_error_);
    }
    finished_checks_ = requested;
    changed_.notify_all();
    co_await source_.commit(std::move(entries), std::exchange(news, {}));
  }
}

void Writer::add_to_pack(uint64_t number, Slice object) {
  if (!object.empty()) pack_.emplace(number, std::move(object));
  if ((number + 1) % kPackObjects != 0) return;
  PackedObjects objects = std::exchange(pack_, {});
  // The objects of a closed round may have been trimmed, and a pack must not store their rows again.
  const Backlog::Round& round = backlog_.open();
  objects.erase(objects.begin(), objects.lower_bound(round.end - round.objects));
  if (objects.size() >= kMinPackedObjects && !is_writing_pack_)
    scope_.spawn(write_pack(number + 1 - kPackObjects, std::move(objects)));
}

// Nothing waits for a pack, and one that fails only slows a failover down.
Task<void> Writer::write_pack(uint64_t number, PackedObjects objects) {
  is_writing_pack_ = true;
  const auto& [files, loop, deadline] = stream_.store();
  const auto encode = [&] { return encode_pack({stream_.name(), number}, objects); };
  Buffer pack = co_await async::run_on(runtime_.pool(), loop, encode);
  objects.clear();
  (void)co_await files.write(loop, stream_.pack_path(number), std::move(pack), deadline);
  is_writing_pack_ = false;
}

// An emptied or replaced store also lacks the next seal, so the previous one must be there.
Task<Status> Writer::read_seals(Seal& news) {
  while (true) {
    config_.metrics.seal_checks.add();
    auto reading = async::start(scope_.loop(), stream_.read_seal(next_seal_ - 1));
    const auto next = co_await stream_.read_seal(next_seal_);
    if (!STROM_CO_TRY(co_await reading.join()))
      co_return make_error(ErrorCode::kCorruptRecord, "{} is missing", stream_.seal_path(next_seal_ - 1));
    const std::optional<Seal> seal = STROM_CO_TRY(next);
    if (!seal) co_return Status();
    sealed_.merge(*seal);
    news.merge(*seal);
    ++next_seal_;
  }
}

Task<void> Writer::pause_after(Error failure) {
  if (last_error_.empty() && !scope_.stopping())
    log_warn("wal", "write-ahead log request failed, retrying reason={}", failure.message);
  last_error_ = std::move(failure.message);
  config_.on_failure(last_error_);
  co_await async::sleep_for(scope_.loop(), kPauseAfterFailure, &scope_.stop_source());
}

Task<bool> Writer::is_current(Term term, async::Instant until) {
  const uint64_t check = ++requested_checks_;
  changed_.notify_all();
  while (finished_checks_ < check) {
    if (co_await changed_.wait(scope_.until_stopped().earlier(until)) != async::WaitResult::kReady)
      co_return false;
  }
  co_return !sealed_.covers(term);
}

Task<Status> Writer::audit() {
  const uint64_t objects = committed_;
  const uint64_t seals = next_seal_;
  const uint64_t known_start = sizes_.empty() ? objects : sizes_.begin()->first;
  const StreamListing listing = STROM_CO_TRY(co_await stream_.list(known_start));
  if (listing.seals < seals) end(fmt::format("{} is missing", stream_.seal_path(seals - 1)));
  if (listing.first_gap() < objects)
    end(fmt::format("{} is missing", stream_.object_path(listing.first_gap())));
  sizes_.erase(sizes_.begin(), sizes_.lower_bound(listing.start));
  for (const auto& [number, size] : listing.objects) {
    if (const auto written = sizes_.find(number); written != sizes_.end() && written->second != size)
      end(fmt::format("{} has {} bytes, expected {}", stream_.object_path(number), size, written->second));
  }
  // An idle leader learns here that it was deposed.
  if (listing.seals > next_seal_) ++requested_checks_;
  changed_.notify_all();
  co_return Status();
}

Task<bool> Writer::copy_forward(Backlog::Ends from) {
  const auto turn = co_await collecting_.next();
  while (!uploads_.empty() && !scope_.stopping()) co_await changed_.wait(scope_.until_stopped());
  if (scope_.stopping()) co_return false;
  const Backlog::Ends rewound = co_await source_.rewind(from);
  backlog_.begin_copies(rewound);
  co_return rewound == from;
}

void Writer::end(std::string reason) {
  if (end_reason_.empty()) end_reason_ = std::move(reason);
  scope_.request_stop();
}

std::optional<async::Instant> Writer::waiting_since() const {
  if (uploads_.empty()) return std::nullopt;
  return std::max(uploads_.front().began, last_commit_);
}

Status Writer::check_progress(async::Duration patience) const {
  if (uploads_.empty() || scope_.loop().now() < uploads_.front().began + patience) return {};
  return Error{ErrorCode::kRequestTimeOut, last_error_.empty() ? "the store does not respond" : last_error_};
}

}  // namespace strom::remote::wal

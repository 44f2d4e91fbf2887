#include "remote/wal/scanner.h"

#include <algorithm>

#include "async/join.h"

namespace strom::remote::wal {

using async::Task;

namespace {

constexpr size_t kWindowObjects = 10 * kConcurrentScans;
constexpr uint64_t kWindowBytes = 64 << 20;
// The first request for an object usually gets its index, and all of a small object.
constexpr uint64_t kFirstReadBytes = 256 << 10;

}  // namespace

Task<Status> Scanner::open() {
  listing_ = STROM_CO_TRY(co_await stream_.list_live());
  if (listing_.seals == 0) damage_ = fmt::format("{} is missing", stream_.seal_path(0));
  gap_ = listing_.first_gap();
  next_ = listing_.start;
  is_open_ = true;
  co_return Status();
}

Task<Result<std::vector<ScannedObject>>> Scanner::next() {
  if (!is_open_) STROM_CO_TRY(co_await open());
  std::vector<ScannedObject> window;
  uint64_t bytes = 0;
  for (auto at = listing_.objects.lower_bound(next_);
       at != listing_.objects.end() && window.size() < kWindowObjects && bytes < kWindowBytes; ++at) {
    window.push_back({.number = at->first, .follows_gap = at->first > gap_, .chunks = {}});
    bytes += at->second;
    next_ = at->first + 1;
  }
  if (window.empty()) STROM_CO_TRY(co_await check_gap());
  co_await load_packs();
  size_t taken = 0;
  std::vector<Task<Status>> readers;
  while (readers.size() < std::min(kConcurrentScans, window.size()))
    readers.push_back(read_some(window, taken));
  for (Status& done : co_await async::when_all(stream_.store().loop, std::move(readers)))
    STROM_CO_TRY(std::move(done));
  co_return window;
}

// Loads the packs that start before `next_`. The objects of one that fails are read one by one.
Task<void> Scanner::load_packs() {
  std::vector<Task<Status>> loads;
  for (auto& packs = listing_.packs; !packs.empty() && packs.begin()->first < next_;
       packs.erase(packs.begin())) {
    const auto [number, size] = *packs.begin();
    if (number + kPackObjects > listing_.start && size <= kMaxPackBytes)
      loads.push_back(load_pack(number, size));
  }
  co_await async::when_all(stream_.store().loop, std::move(loads));
}

Task<Status> Scanner::load_pack(uint64_t number, uint64_t size) {
  const auto& [files, loop, deadline] = stream_.store();
  Buffer bytes = STROM_CO_TRY(co_await files.read_range(loop, stream_.pack_path(number), 0, size, deadline));
  const PackedObjects objects =
      STROM_CO_TRY(parse_pack({stream_.name(), number}, Slice::own(std::move(bytes))));
  for (const auto& [member, object] : objects) {
    const auto listed = listing_.objects.find(member);
    if (member >= listing_.start && listed != listing_.objects.end() && listed->second == object.size())
      packed_.emplace(member, object);
  }
  co_return Status();
}

Task<Status> Scanner::read_some(std::vector<ScannedObject>& window, size_t& taken) {
  while (taken < window.size()) {
    ScannedObject& object = window[taken++];
    const Status done = co_await read(object);
    if (done.code() == ErrorCode::kCorruptRecord) {
      damage_ = fmt::format("{} is corrupt: {}", stream_.object_path(object.number), done.error().message);
    } else if (!done.ok()) {
      taken = window.size();
      co_return done;
    }
  }
  co_return Status();
}

Task<Result<Slice>> Scanner::read_range(uint64_t number, uint64_t from, uint64_t to) const {
  if (from == to) co_return Slice();
  const auto& [files, loop, deadline] = stream_.store();
  const std::string path = stream_.object_path(number);
  Buffer bytes = STROM_CO_TRY(co_await files.read_range(loop, path, from, to - from, deadline));
  if (bytes.size() != to - from) co_return make_error(ErrorCode::kStorage, "{} changed during a read", path);
  co_return Slice::own(std::move(bytes));
}

Task<Status> Scanner::read(ScannedObject& object) {
  const uint64_t size = listing_.objects.at(object.number);
  Slice bytes;
  if (auto packed = packed_.extract(object.number)) {
    bytes = std::move(packed.mapped());
  } else {
    bytes = STROM_CO_TRY(co_await read_range(object.number, 0, std::min(size, kFirstReadBytes)));
  }
  uint64_t position = STROM_CO_TRY(index_size(bytes.view()));
  if (position > bytes.size())
    bytes = STROM_CO_TRY(co_await read_range(object.number, 0, std::min(size, position)));
  const ObjectIndex index = STROM_CO_TRY(parse_index({stream_.name(), object.number}, bytes.view(), size));
  floor_ = std::max(floor_, index.stored_before);

  std::vector<std::pair<size_t, uint64_t>> wanted;  // the index and the position of each
  uint64_t end = 0;
  for (const Entry& entry : index.entries) {
    if (wanted_(entry)) {
      wanted.emplace_back(object.chunks.size(), position);
      end = position + entry.bytes;
    }
    object.chunks.push_back({entry, {}});
    position += entry.bytes;
  }
  uint64_t from = 0;
  if (end > bytes.size()) {
    from = wanted.front().second;
    bytes = STROM_CO_TRY(co_await read_range(object.number, from, end));
  }
  for (const auto& [chunk, at] : wanted)
    object.chunks[chunk].batches = bytes.sub(at - from, object.chunks[chunk].entry.bytes);
  co_return Status();
}

// A listing is not atomic, so it may lack an object that was written while it ran, and show later ones.
Task<Status> Scanner::check_gap() {
  if (gap_ >= floor_ || !damage_.empty()) co_return Status();
  if (STROM_CO_TRY(co_await stream_.list(listing_.start)).first_gap() != gap_)
    co_return make_error(ErrorCode::kStorage, "{} changed while it was listed", stream_.directory());
  damage_ = fmt::format("{} is missing", stream_.object_path(gap_));
  co_return Status();
}

}  // namespace strom::remote::wal

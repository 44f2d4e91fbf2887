#include "remote/wal/stream.h"

#include <algorithm>
#include <charconv>

#include "async/join.h"
#include "model/wal_tail.h"

namespace strom::remote::wal {

using async::Task;

namespace {

// Start markers sort after objects, so a listing that misses a trimmed object shows why.
constexpr std::string_view kStartPrefix = "start-";
constexpr std::string_view kSealPrefix = "seal-";
constexpr std::string_view kPackPrefix = "pack-";
constexpr size_t kNumberDigits = 12;
constexpr uint64_t kPastAllObjects = 1'000'000'000'000;
constexpr size_t kConcurrentTrims = 8;

std::string numbered_name(std::string_view prefix, uint64_t number) {
  return fmt::format("{}{:0{}}", prefix, number, kNumberDigits);
}

std::optional<uint64_t> number_in_name(std::string_view prefix, const fs::FileEntry& file) {
  if (file.is_directory || file.name.size() != prefix.size() + kNumberDigits) return std::nullopt;
  uint64_t number = 0;
  std::from_chars(file.name.data() + prefix.size(), file.name.data() + file.name.size(), number);
  return numbered_name(prefix, number) == file.name ? std::optional(number) : std::nullopt;
}

// Returns the guarantee that the store lacks, if any. The first read and listing fill any cache.
Task<Result<std::string>> find_lacking_guarantee(Store store, std::string directory) {
  auto& [files, loop, deadline] = store;
  const std::string path = directory + "/probe";
  const Buffer content{1};
  STROM_CO_TRY(co_await files.read(loop, path, deadline));
  STROM_CO_TRY(co_await files.list(loop, directory, deadline));
  if (!STROM_CO_TRY(co_await files.create(loop, path, content, deadline)))
    co_return std::string("rejects the conditional write of a new object");
  if (STROM_CO_TRY(co_await files.read(loop, path, deadline)) != content)
    co_return std::string("does not return an object right after its write");
  if (STROM_CO_TRY(co_await files.list(loop, directory, deadline)).empty())
    co_return std::string("does not list an object right after its write");
  if (STROM_CO_TRY(co_await files.create(loop, path, Buffer{2}, deadline)))
    co_return std::string("ignores conditional writes (If-None-Match)");
  co_return std::string();
}

}  // namespace

uint64_t StreamListing::first_gap() const {
  uint64_t number = start;
  while (objects.contains(number)) ++number;
  return number;
}

Task<Result<std::vector<std::string>>> Store::streams() const {
  std::vector<std::string> names;
  for (fs::FileEntry& entry : STROM_CO_TRY(co_await files.list(loop, directory(), deadline))) {
    if (entry.is_directory && model::wal_stream_owner(entry.name)) names.push_back(std::move(entry.name));
  }
  co_return names;
}

Task<Status> Store::check_guarantees(uint64_t random) const {
  const std::string probes = fmt::format("{}/probe-{:016x}", directory(), random);
  const auto lack = co_await find_lacking_guarantee(*this, probes);
  if (!lack.ok() && fs::is_transient(lack.error())) co_return lack.error();
  (void)co_await files.remove_all(loop, probes, deadline);  // A leftover probe does no harm.
  if (lack.ok() && lack->empty()) co_return Status();
  if (lack.code() == ErrorCode::kInvalidConfig) co_return lack.error();
  co_return make_error(ErrorCode::kInvalidConfig, "the store of {} {}", files.root(),
                       lack.ok() ? *lack : "failed the check of conditional writes: " + lack.error().message);
}

std::string Stream::path(std::string_view prefix, uint64_t number) const {
  return fmt::format("{}/{}", directory(), numbered_name(prefix, number));
}

std::string Stream::pack_path(uint64_t number) const { return path(kPackPrefix, number); }

std::string Stream::seal_path(uint64_t number) const { return path(kSealPrefix, number); }

// Nobody else writes this name. The condition makes the file system probe the store, now and while the server
// runs, rather than only when a failover needs a seal.
Task<Status> Stream::create() const {
  STROM_CO_TRY(co_await store_.files.create(store_.loop, seal_path(0), Seal().encode(), store_.deadline));
  co_return Status();
}

Task<Result<StreamListing>> Stream::list(uint64_t from) const {
  const std::string after = from == 0 ? "" : numbered_name("", from - 1);
  const auto files =
      STROM_CO_TRY(co_await store_.files.list_after(store_.loop, directory(), after, store_.deadline));
  StreamListing listing;
  for (const fs::FileEntry& file : files) {
    if (const auto object = number_in_name("", file)) listing.objects[*object] = file.size;
    if (const auto pack = number_in_name(kPackPrefix, file)) listing.packs[*pack] = file.size;
    if (const auto number = number_in_name(kSealPrefix, file))
      listing.seals = std::max(listing.seals, *number + 1);
    if (const auto start = number_in_name(kStartPrefix, file)) {
      listing.start = std::max(listing.start, *start);
      listing.start_markers.push_back(*start);
    }
  }
  co_return listing;
}

Task<Result<StreamListing>> Stream::list_live() const {
  const uint64_t start = STROM_CO_TRY(co_await list(kPastAllObjects)).start;
  co_return co_await list(start);
}

Task<Result<std::optional<Seal>>> Stream::read_seal(uint64_t number) const {
  const auto bytes =
      STROM_CO_TRY(co_await store_.files.read(store_.loop, seal_path(number), store_.deadline));
  if (!bytes) co_return std::optional<Seal>();
  auto parsed = Seal::parse(*bytes);
  if (parsed.ok()) co_return std::optional(*std::move(parsed));
  co_return in_context(parsed.error(), "{} is corrupt", seal_path(number));
}

Task<Status> Stream::seal(Seal seal) const {
  uint64_t number = STROM_CO_TRY(co_await list(kPastAllObjects)).seals;
  if (number == 0) co_return Status();
  const Buffer bytes = seal.encode();
  while (!STROM_CO_TRY(co_await store_.files.create(store_.loop, seal_path(number), bytes, store_.deadline)))
    ++number;
  co_return Status();
}

Task<Status> Stream::trim(fs::ReleasePermit permit, uint64_t start, uint64_t from) const {
  const StreamListing listing = STROM_CO_TRY(co_await list(from));
  if (start > listing.start)
    STROM_CO_TRY(co_await store_.files.write(store_.loop, path(kStartPrefix, start), {}, store_.deadline));
  start = std::max(start, listing.start);
  std::vector<std::string> garbage;
  for (const auto& [number, size] : listing.objects) {
    if (number < start) garbage.push_back(object_path(number));
  }
  // No copy of a row outlives its object, even if the pack has later objects too.
  for (const auto& [number, size] : listing.packs) {
    if (number < start) garbage.push_back(pack_path(number));
  }
  for (const uint64_t marker : listing.start_markers) {
    if (marker < start) garbage.push_back(path(kStartPrefix, marker));
  }
  // One failure ends the trim, because during an outage each deletion waits for its timeout.
  while (!garbage.empty()) {
    std::vector<Task<Status>> removals;
    for (; !garbage.empty() && removals.size() < kConcurrentTrims; garbage.pop_back())
      removals.push_back(
          fs::release(permit, store_.files, store_.loop, std::move(garbage.back()), store_.deadline));
    for (Status& removed : co_await async::when_all(store_.loop, std::move(removals)))
      STROM_CO_TRY(std::move(removed));
  }
  co_return Status();
}

}  // namespace strom::remote::wal

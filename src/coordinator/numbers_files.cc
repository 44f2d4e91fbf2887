#include "coordinator/numbers_files.h"

#include "base/uuid.h"
#include "model/remote_paths.h"

namespace strom::coordinator {

using async::Task;
using model::BucketNumbers;
using model::NumbersKind;
using model::TableId;
namespace remote_paths = model::remote_paths;

namespace {

// Bounds the files that a request writes before its node, which lists them, is checked.
constexpr size_t kMaxTablesPerOwner = 10'000;

std::string owner_dir(const fs::FileSystem& files, NumbersKind kind, const std::string& owner) {
  return files.root() + "/" +
         (kind == NumbersKind::kLease ? remote_paths::kv_lease_dir(owner)
                                      : remote_paths::producer_dir(owner));
}

std::string_view suffix_of(NumbersKind kind) {
  return kind == NumbersKind::kLease ? ".metadata" : ".offsets";
}

}  // namespace

Task<Result<BucketNumbers>> read_numbers(fs::FileSystem& files, async::EventLoop& loop, NumbersKind kind,
                                         std::string path) {
  auto content = STROM_CO_TRY(co_await files.read(loop, path));
  if (!content) co_return make_error(ErrorCode::kUnknownServerError, "{} not found", path);
  auto numbers = model::parse_numbers(kind, as_text(*content));
  if (!numbers.ok()) co_return in_context(numbers.error(), "{} is corrupt", path);
  co_return numbers;
}

model::Timestamp expiration(model::Timestamp now, async::Duration duration) {
  const int64_t ms = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  return ms > INT64_MAX - now.value ? model::Timestamp(INT64_MAX) : now + ms;
}

NumbersFiles::Turn::~Turn() {
  if (files_ == nullptr) return;
  files_->taken_.erase(key_);
  files_->freed_.notify_all();
}

Task<NumbersFiles::Turn> NumbersFiles::take_turn(NumbersKind kind, std::string owner) {
  std::string key = owner_dir(files_, kind, owner);
  while (!taken_.insert(key).second) co_await freed_.wait(async::Deadline{});
  co_return Turn(*this, std::move(key));
}

Task<Result<std::map<TableId, std::string>>> NumbersFiles::write(NumbersKind kind, std::string owner,
                                                                 BucketNumbers numbers) {
  std::map<TableId, BucketNumbers> tables;
  for (const auto& entry : numbers) tables[entry.first.table].insert(entry);
  if (tables.size() > kMaxTablesPerOwner) {
    co_return make_error(ErrorCode::kRecordTooLarge, "the request for '{}' names {} tables, the limit is {}",
                         owner, tables.size(), kMaxTablesPerOwner);
  }
  std::map<TableId, std::string> written;
  for (const auto& [table, part] : tables) {
    const std::string document = STROM_CO_TRY(model::numbers_to_json(kind, table, part));
    const std::string name = make_uuid(runtime_.random(), runtime_.random());
    std::string path =
        fmt::format("{}/{}/{}{}", owner_dir(files_, kind, owner), table, name, suffix_of(kind));
    STROM_CO_TRY(co_await files_.write(loop_, path, Buffer(document.begin(), document.end())));
    written[table] = std::move(path);
  }
  co_return written;
}

Task<Status> NumbersFiles::delete_unused(fs::ReleasePermit permit, const State& state, NumbersKind kind,
                                         std::string owner) {
  std::map<TableId, std::string> named;
  if (kind == NumbersKind::kLease && state.leases.contains(owner)) named = state.leases.at(owner).node.files;
  if (kind == NumbersKind::kProducer && state.producers.contains(owner))
    named = state.producers.at(owner).files;
  const std::string directory = owner_dir(files_, kind, owner);
  if (named.empty()) co_return co_await fs::release_all(permit, files_, loop_, directory);
  auto tables = STROM_CO_TRY(co_await files_.list(loop_, directory));
  for (const fs::FileEntry& table : tables) {
    const std::string below = directory + "/" + table.name;
    auto found = STROM_CO_TRY(co_await files_.list(loop_, below));
    size_t left = found.size();
    for (const fs::FileEntry& file : found) {
      const std::string path = below + "/" + file.name;
      const bool is_named = std::ranges::any_of(named, [&](const auto& one) { return one.second == path; });
      if (is_named) continue;
      STROM_CO_TRY(co_await fs::release(permit, files_, loop_, path));
      --left;
    }
    if (left == 0) STROM_CO_TRY(co_await fs::release_all(permit, files_, loop_, below));
  }
  co_return Status();
}

}  // namespace strom::coordinator

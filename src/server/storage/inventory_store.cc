#include "server/storage/inventory_store.h"

#include <algorithm>

#include "base/logging.h"
#include "base/parse_integer.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kInventoryStartupTimeout = std::chrono::seconds(60);
constexpr size_t kInventoryCommitBytes = 256 << 10;
// Limits background writes to 50 kB/s per server.
constexpr async::Duration kInventoryTimePerByte = std::chrono::microseconds(20);
// Leaders commit no rows until a count of ISR changes is saved.
constexpr async::Duration kIsrCountRetryPause = std::chrono::milliseconds(250);

std::string isr_changes_file(const log::LogDirectory& directory) {
  return async::join_path(directory.path(), ".strom_isr_changes");
}

// Blocks. A corrupt file counts as none.
Result<int64_t> read_isr_changes(async::Disk& disk, const log::LogDirectory& directory) {
  const std::string file = isr_changes_file(directory);
  if (!disk.may_exist(file)) return 0;
  const auto content = disk.read_file(file, 64);
  if (content.cause() == Cause::kIo || content.cause() == Cause::kDenied) return content.error();
  return content.ok() ? parse_integer<int64_t>(as_text(*content)).value_or(0) : 0;
}

}  // namespace

InventoryStore::InventoryStore(async::Runtime& runtime, metastore::Metastore& store, model::ServerId server)
    : runtime_(runtime),
      store_(store),
      path_(fmt::format("{}/{}", model::node_paths::kInventory, server)),
      inventory_(std::make_shared<replica::Inventory>([this] {
        runtime_.loop(0).post([this] {
          is_urgent_ = true;
          start_writing();
        });
      })),
      written_(runtime.loop(0)),
      scope_(runtime.loop(0)) {}

Task<Status> InventoryStore::load() {
  for (const std::string& name : STROM_CO_TRY(co_await store_.children(path_))) {
    const std::string path = path_ + "/" + name;
    const auto node = STROM_CO_TRY(co_await store_.get(path));
    if (!node) continue;
    const auto page = replica::InventoryPage::parse_json(as_text(node->data));
    if (!page.ok()) co_return in_context(page.error(), "{}", path);
    inventory_->load(*page);
    committed_isr_changes_ = std::max(committed_isr_changes_, page->isr_changes);
  }
  co_return Status();
}

// A crash between deleting a log and persisting that leaves its record behind.
Task<Status> InventoryStore::forget_dropped(const log::DataDirectories& directories) {
  std::map<std::string, bool> assigned;
  for (const auto& [bucket, record] : inventory_->all()) {
    if (directories.find(bucket) != nullptr) continue;
    const std::string node = bucket.partition ? model::node_paths::partition_assignment(*bucket.partition)
                                              : model::node_paths::table_assignment(bucket.table);
    if (!assigned.contains(node)) {
      const bool exists = STROM_CO_TRY(co_await store_.get(node)).has_value();
      assigned[node] = exists;
    }
    if (!assigned[node]) inventory_->erase(bucket);
  }
  co_return Status();
}

// The order makes a crash at any point harmless: a rollback is recorded before the new stamp hides it, and a
// record never has a stamp that its directory did not receive.
Task<Status> InventoryStore::open(log::DataDirectories& directories) {
  STROM_CO_TRY(co_await load());
  STROM_CO_TRY(co_await forget_dropped(directories));
  for (const auto& directory : directories.all()) {
    const auto saved = co_await async::run_on(runtime_.pool(), scope_.loop(),
                                              [&] { return read_isr_changes(runtime_.disk(), *directory); });
    saved_.push_back({directory.get(), saved.ok() ? *saved : 0});
    inventory_->note_saved(directory->path(), saved_.back().count);
    // A file that cannot be read may have a higher count.
    if (inventory_->compare_isr_changes(saved.ok() ? *saved : committed_isr_changes_ + 1)) {
      log_warn("server", "assuming old metadata, so truncated rows are set aside path={} reason={}",
               directory->path(),
               saved.ok() ? "the directory has seen later changes" : saved.error().message);
    }
  }
  const auto records = inventory_->all();
  model::Incarnation stamp = directories.life().incarnation;
  for (const auto& [bucket, record] : records) {
    stamp = std::max(stamp, record.stamp.next());
    if (const log::LogDirectory* directory = directories.find(bucket))
      inventory_->compare_stamp(bucket, directory->stamp());
  }
  STROM_CO_TRY(co_await persist(kInventoryStartupTimeout));
  for (const auto& directory : directories.all()) {
    STROM_CO_TRY(co_await async::run_on(runtime_.pool(), scope_.loop(),
                                        [&directory, stamp] { return directory->set_stamp(stamp); }));
  }
  inventory_->set_stamp(stamp);
  for (const auto& [bucket, record] : records) {
    if (const log::LogDirectory* directory = directories.find(bucket))
      inventory_->unseal(bucket, !directory->started_clean() && !directory->kept_by_system());
  }
  co_return co_await persist(kInventoryStartupTimeout);
}

Task<Status> InventoryStore::persist(async::Duration timeout) {
  const uint64_t wanted = inventory_->version();
  const async::Deadline deadline = scope_.deadline_after(timeout);
  while (persisted_ < wanted) {
    start_writing();
    if (scope_.stopping() || (writing_ && co_await written_.wait(deadline) != async::WaitResult::kReady)) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out writing {} to the metadata store", path_);
    }
    if (persisted_ < wanted) STROM_CO_TRY(Status(last_write_));
  }
  co_return Status();
}

void InventoryStore::persist_in_background() {
  if (persisted_ < inventory_->version() && scope_.loop().now() >= throttled_until_) start_writing();
}

void InventoryStore::rewrite() {
  must_rewrite_ = true;
  start_writing();
}

void InventoryStore::start_writing() {
  if (writing_ || scope_.stopping()) return;
  writing_ = true;
  scope_.spawn(write());
}

Task<void> InventoryStore::write() {
  if (std::exchange(must_rewrite_, false)) persisted_ = 0;
  replica::Inventory::Changes changes = inventory_->changes(persisted_);
  is_urgent_ = false;
  const auto counted = changes.pages.find(replica::Inventory::kCountPage);
  const int64_t isr_changes =
      counted != changes.pages.end() ? counted->second.isr_changes : committed_isr_changes_;
  Status done = co_await commit(std::move(changes.pages));
  if (done.ok()) persisted_ = changes.version;
  if (done.ok()) committed_isr_changes_ = isr_changes;
  for (SavedCount& saved : saved_) {
    if (!done.ok() || saved.count >= committed_isr_changes_ || scope_.stopping()) continue;
    if (!std::exchange(saved.is_saving, true)) scope_.spawn(save_isr_changes(saved));
  }
  if (!done.ok() && last_write_.ok())
    log_warn("server", "failed to write the log inventory, retrying reason={}", done.error().message);
  if (!done.ok() && isr_changes > committed_isr_changes_ && !scope_.stopping()) scope_.spawn(write_again());
  last_write_ = std::move(done);
  writing_ = false;
  written_.notify_all();
  if (must_rewrite_ || is_urgent_) start_writing();
}

Task<void> InventoryStore::write_again() {
  if (std::exchange(will_write_again_, true)) co_return;
  co_await async::sleep_for(scope_.loop(), kIsrCountRetryPause, &scope_.stop_source());
  will_write_again_ = false;
  is_urgent_ = true;
  start_writing();
}

// The disks get a count only after its commit, so a higher one proves that the metadata was rolled back.
Task<void> InventoryStore::save_isr_changes(SavedCount& saved) {
  while (saved.count < committed_isr_changes_ && !saved.directory->offline() && !scope_.stopping()) {
    const int64_t count = committed_isr_changes_;
    const Status written = co_await async::run_on(runtime_.pool(), scope_.loop(), [&] {
      return runtime_.disk().replace_file(isr_changes_file(*saved.directory),
                                          as_bytes(std::to_string(count)));
    });
    if (!std::exchange(saved.has_failed, !written.ok()) && !written.ok())
      log_warn("server", "failed to record an ISR change, so commits wait reason={}",
               written.error().message);
    if (written.ok()) {
      saved.count = count;
      inventory_->note_saved(saved.directory->path(), count);
    } else {
      co_await async::sleep_for(scope_.loop(), kIsrCountRetryPause, &scope_.stop_source());
    }
  }
  saved.is_saving = false;
}

Task<Status> InventoryStore::commit(std::map<size_t, replica::InventoryPage> pages) {
  throttled_until_ = scope_.loop().now();
  while (!pages.empty()) {
    std::vector<metastore::Operation> writes;
    size_t bytes = 0;
    for (; !pages.empty() && bytes < kInventoryCommitBytes; pages.erase(pages.begin())) {
      const auto& [number, page] = *pages.begin();
      const std::string json = page.to_json();
      bytes += json.size();
      writes.push_back(
          metastore::Operation::put(fmt::format("{}/{}", path_, number), Buffer(json.begin(), json.end())));
    }
    throttled_until_ = throttled_until_ + static_cast<int64_t>(bytes) * kInventoryTimePerByte;
    if (!STROM_CO_TRY(co_await store_.commit(std::move(writes))).committed())
      co_return make_error(ErrorCode::kUnknownServerError, "the metadata store rejected a write to {}",
                           path_);
  }
  co_return Status();
}

}  // namespace strom::server

#include "kv/rocks_store.h"

#include <algorithm>
#include <limits>

#include <rocksdb/env.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>

#include "kv/rocks_small_files.h"
#include "kv/rocks_verify.h"
#include "model/transaction_table.h"

namespace strom::kv {

namespace {

// Each Kafka transaction overwrites a row twice, so a large memtable would mostly hold replaced rows.
bool is_full_for_transactions(size_t bytes, const std::string& directory) {
  constexpr size_t kLimit = 1 << 20;
  if (bytes < kLimit) return false;
  const model::TablePath& table = model::transaction_table_path();
  static const std::string infix = fmt::format("/{}/{}-", table.database, table.table);
  return directory.contains(infix);
}

}  // namespace

RocksStore::RocksStore(std::shared_ptr<RocksShared> shared, log::FileCache& files,
                       const std::string& directory, const FileMarks& marks, rocksdb::Status& opened)
    : shared_(std::move(shared)),
      directory_(files.disk(), directory),
      opened_at_(marks.holds),
      marks_(std::make_shared<FlushMarks>(directory_, marks)),
      pressure_(std::make_shared<WritePressure>(
          WritePressure::Limits{.first_file = shared_->config().pressure_from_tables,
                                .last_file = shared_->options().level0_slowdown_writes_trigger,
                                .tables = shared_->config().store_write_buffers})),
      files_(std::make_shared<RocksFiles>(files, directory_.files())),
      env_(rocksdb::NewCompositeEnv(files_)),
      open_(std::make_shared<MemTable>(shared_->table_bytes())),
      applied_(marks.holds) {
  rocksdb::Options options = shared_->options();
  options.env = env_.get();
  options.listeners = {marks_, pressure_};
  // Else missing files would pass for an empty store.
  options.create_if_missing = marks.may_hold == model::Offset(0);
  const auto last =
      files.disk().status(async::join_path(directory_.files(), fmt::format("{:06}.sst", marks.last_file)));
  if (!last.ok()) {
    opened = rocksdb::Status::IOError(last.error().message);
    return;
  }
  const bool has_last = last->has_value();
  rocksdb::DB* db = nullptr;
  opened = rocksdb::DB::Open(options, directory_.files(), &db);
  if (!opened.ok()) return;
  db_.reset(db);
  // For marks without `manifest`: what a MANIFEST lost at its end can't be seen in it. Rows need files,
  // unless a flush that the mark does not cover deleted them all.
  const bool needs_files = marks.holds.row_count.value_or(0) > 0 && marks.may_hold == marks.holds.applied;
  if ((has_last && !lists_from(marks.last_file)) || (needs_files && !lists_from(0))) {
    opened = rocksdb::Status::Corruption("the newest SST files are missing from the MANIFEST");
    db_.reset();
    return;
  }
  files_->sync_from_now_on();
  pressure_->look(*db_);
  shared_->add(directory_.path(), *this);
}

bool RocksStore::lists_from(uint64_t file) const {
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  return std::ranges::any_of(files, [&](const auto& known) { return known.file_number >= file; });
}

RocksStore::~RocksStore() {
  if (!db_) return;
  shared_->remove(directory_.path());
  std::unique_lock lock(mutex_);
  closing_ = true;
  if (rocksdb::Env::Default()->UnSchedule(this, rocksdb::Env::HIGH) > 0) flush_scheduled_ = false;
  flushed_.wait(lock, [&] { return !flush_scheduled_; });
  shared_->remove_open_bytes(open_->bytes());
}

Status RocksStore::apply(const BufferedPut& put) {
  STROM_TRY(marks_->broken());
  std::lock_guard lock(mutex_);
  if (!put.changes.empty()) {
    const bool is_full = open_->bytes() >= shared_->config().store_write_buffer_bytes;
    const bool refused = shared_->full() || pressure_->stopped() || (is_full && !may_seal());
    pressure_->set_refused(refused);
    if (refused) {
      return make_error(ErrorCode::kStorageBackpressure,
                        "write stall in the KV store in {}: flushes and compactions are behind",
                        directory_.path());
    }
    if (is_full || (is_full_for_transactions(open_->bytes(), directory_.path()) && may_seal()))
      seal(), schedule_flush();
    const size_t before = open_->bytes();
    open_->add(put);
    shared_->add_open_bytes(open_->bytes() - before);
    shared_->bound_memory();
  }
  applied_ = put.mark;
  ++writes_;
  return {};
}

bool RocksStore::may_seal() const {
  return sealed_.size() + 1 < static_cast<size_t>(shared_->config().store_write_buffers);
}

void RocksStore::seal() {
  shared_->remove_open_bytes(open_->bytes());
  sealed_.push_back(std::make_shared<SealedTable>(std::move(open_), writes_, applied_));
  open_ = std::make_shared<MemTable>(shared_->table_bytes());
  pressure_->set_sealed(sealed_.size());
}

void RocksStore::schedule_flush() {
  if (std::exchange(flush_scheduled_, true)) return;
  auto run = [](void* store) { static_cast<RocksStore*>(store)->run_flush(); };
  rocksdb::Env::Default()->Schedule(run, this, rocksdb::Env::HIGH, this);
}

void RocksStore::run_flush() {
  {
    std::lock_guard flushing(flushing_);
    (void)write_tables(writes()).ok();  // a store that fails has remembered why
  }
  std::lock_guard lock(mutex_);
  flush_scheduled_ = false;
  if (!sealed_.empty() && !closing_ && marks_->broken().ok()) schedule_flush();
  flushed_.notify_all();
}

size_t RocksStore::open_bytes() const {
  std::lock_guard lock(mutex_);
  return open_->bytes();
}

uint64_t RocksStore::writes() const {
  std::lock_guard lock(mutex_);
  return writes_;
}

void RocksStore::begin_flush() {
  std::lock_guard lock(mutex_);
  if (!open_->empty() && may_seal()) seal(), schedule_flush();
}

Status RocksStore::flush() {
  std::lock_guard flushing(flushing_);
  return flush_all();
}

Status RocksStore::flush_all() {
  uint64_t last_write = 0;
  StateMark applied;
  {
    std::lock_guard lock(mutex_);
    STROM_TRY(marks_->broken());
    if (!open_->empty()) seal();
    last_write = writes_;
    applied = applied_;
  }
  STROM_TRY(write_tables(last_write));
  // It may have moved without a change of a key.
  return marks_->write_holds(applied);
}

Status RocksStore::write_tables(uint64_t last_write) {
  while (true) {
    std::shared_ptr<SealedTable> table;
    {
      std::lock_guard lock(mutex_);
      STROM_TRY(marks_->broken());
      if (closing_ || sealed_.empty() || sealed_.front()->last_write() > last_write) return {};
      table = sealed_.front();
    }
    STROM_TRY(write_table(table));
  }
}

Status RocksStore::write_table(const std::shared_ptr<SealedTable>& table) {
  STROM_TRY(marks_->write_may_hold(table->end().applied));
  const rocksdb::Status added = add_file(*table->content().table);
  if (added.IsCorruption()) return marks_->damaged(added);
  if (!added.ok()) {
    marks_->fail(make_error(ErrorCode::kKvStorage, "failed to write the KV store in {}: {}",
                            directory_.path(), added.ToString()));
    return marks_->broken();
  }
  STROM_TRY(marks_->write_holds(table->end(), files_->manifest()));
  pressure_->look(*db_);
  FilesSnapshot files;
  {
    std::lock_guard lock(mutex_);
    sealed_.pop_front();
    pressure_->set_sealed(sealed_.size());
    if (table.use_count() > 1) files = take_snapshot(*db_);  // cursors have it
  }
  table->move_to(std::move(files));
  return {};
}

// Writes the file beside those of RocksDB, which then takes it.
rocksdb::Status RocksStore::add_file(const MemTable& table, bool hides_from_cursors) {
  const std::string path = directory_.next_file();
  rocksdb::Status status = write_file(path, table);
  if (status.ok()) {
    rocksdb::IngestExternalFileOptions adding;
    adding.move_files = true;
    adding.write_global_seqno = false;
    adding.snapshot_consistency = hides_from_cursors;
    status = db_->IngestExternalFile({path}, adding);
  }
  if (!status.ok()) env_->DeleteFile(path).PermitUncheckedError();  // the disk may be full
  return status;
}

rocksdb::Status RocksStore::write_file(const std::string& path, const MemTable& table) const {
  constexpr bool kLeavePageCache = false;
  const rocksdb::Options options = file_options(table.runs());
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, nullptr, kLeavePageCache,
                              rocksdb::Env::IO_HIGH);
  rocksdb::Status status = file.Open(path);
  for (RunsCursor changes(table.runs()); status.ok() && changes.at() != nullptr; changes.next()) {
    const PlacedChange& change = *changes.at();
    const auto value = change.value();
    status = value ? file.Put(slice_of(change.key()), slice_of(*value)) : file.Delete(slice_of(change.key()));
  }
  return status.ok() ? file.Finish() : status;
}

// A file that has a range of keys for itself goes below all others and is not written again: it is
// compressed, as they are. The first is not worth it: either more will follow, and it is written again, or it
// is all.
rocksdb::Options RocksStore::file_options(const Runs& runs) const {
  const PlacedChange* first = &runs.front()->changes().front();
  const PlacedChange* last = &runs.front()->changes().back();
  for (const auto& run : runs) {
    if (run->changes().front() < *first) first = &run->changes().front();
    if (run->changes().back() > *last) last = &run->changes().back();
  }
  rocksdb::Options options = shared_->options();
  options.env = env_.get();
  options.compression_per_level.clear();
  options.compression = rocksdb::kNoCompression;
  if (marks_->holds().applied == model::Offset(0)) return options;
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  const bool is_apart = std::ranges::none_of(files, [&](const rocksdb::LiveFileMetaData& file) {
    return as_text(first->key()) <= file.largestkey && file.smallestkey <= as_text(last->key());
  });
  if (is_apart) options.compression = rocksdb::kLZ4Compression;
  return options;
}

const PlacedChange* RocksStore::find(const HashedKey& key) const {
  if (const PlacedChange* change = open_->find(key)) return change;
  for (size_t i = sealed_.size(); i-- > 0;) {
    if (const PlacedChange* change = sealed_[i]->content().table->find(key)) return change;
  }
  return nullptr;
}

// One key after the other: RocksDB 7.8 reads files for several even if it shall not, and forgets what it has
// read. What fails here fails again for the worker that asks next, and that one deals with it.
std::vector<size_t> RocksStore::get_cached(std::span<const HashedKey> keys, StoredValues& values) const {
  constexpr size_t kMostTried = 8;  // rows on the disk; then most of the others will be there, too
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kBlockCacheTier;
  // RocksDB 7.8 ignores the tier for index partitions. A deadline in the past fails their reads instead.
  options.deadline = std::chrono::microseconds(1);
  std::unique_ptr<LookupScratch> scratch = shared_->take_scratch(keys);
  std::vector<std::optional<ByteView>> found(keys.size());
  std::vector<size_t> unknown;
  std::lock_guard lock(mutex_);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (const PlacedChange* change = find(keys[i])) {
      found[i] = change->value();
      continue;
    }
    rocksdb::PinnableSlice& value = scratch->values[i];
    const rocksdb::Status status =
        unknown.size() < kMostTried ? db_->Get(options, db_->DefaultColumnFamily(), scratch->keys[i], &value)
                                    : rocksdb::Status::Incomplete();
    if (status.ok()) found[i] = as_bytes(value.ToStringView());
    if (!status.ok() && !status.IsNotFound()) unknown.push_back(i);
  }
  if (std::ranges::any_of(found, [](const auto& value) { return value.has_value(); }))
    values = copy_values(found);
  shared_->give_back(std::move(scratch));
  return unknown;
}

Result<StoredValues> RocksStore::get(std::span<const ByteView> keys) const {
  std::unique_ptr<LookupScratch> scratch = shared_->take_scratch(keys);
  const Status read_all = read(*scratch);
  std::vector<std::optional<ByteView>> found(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    if (scratch->statuses[i].ok()) found[i] = as_bytes(scratch->values[i].ToStringView());
  }
  StoredValues values = copy_values(found);
  shared_->give_back(std::move(scratch));
  STROM_TRY(read_all);
  return values;
}

Status RocksStore::read(LookupScratch& scratch) const {
  const size_t count = scratch.keys.size();
  const rocksdb::ReadOptions options;
  if (count == 1) {
    scratch.statuses[0] = db_->Get(options, db_->DefaultColumnFamily(), scratch.keys[0], &scratch.values[0]);
  } else {
    db_->MultiGet(options, db_->DefaultColumnFamily(), count, scratch.keys.data(), scratch.values.data(),
                  scratch.statuses.data());
  }
  for (const rocksdb::Status& status : std::span(scratch.statuses).first(count)) {
    if (status.ok() || status.IsNotFound()) continue;
    if (status.IsCorruption()) return marks_->damaged(status);
    return make_error(ErrorCode::kKvStorage, "failed to read the KV store in {}: {}", directory_.path(),
                      status.ToString());
  }
  return {};
}

std::unique_ptr<StoreCursor> RocksStore::cursor(CursorUse use) {
  // What a scan may hold until its end; the rest only until it is in files.
  constexpr size_t kMostHeld = 8 << 20;
  std::lock_guard lock(mutex_);
  if (use == CursorUse::kScan && open_->bytes() > kMostHeld && may_seal()) seal(), schedule_flush();
  RocksView view{.mark = applied_,
                 .open = open_->runs(),
                 .sealed = {sealed_.begin(), sealed_.end()},
                 .files = take_snapshot(*db_),
                 .fill_cache = use != CursorUse::kSweep};
  return make_rocks_cursor(*db_, *marks_, std::move(view));
}

Result<StateMark> RocksStore::checkpoint(const std::string& directory) {
  std::lock_guard flushing(flushing_);
  STROM_TRY(flush_all());
  STROM_TRY(compact_small_files(*db_, *marks_));
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(db_.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  constexpr uint64_t kWithoutFlush = std::numeric_limits<uint64_t>::max();
  if (status.ok()) status = checkpoint->CreateCheckpoint(directory, kWithoutFlush);
  if (!status.ok()) {
    STROM_TRY(verify_sizes_and_manifest());  // a missing file would fail every later checkpoint too
    return make_error(ErrorCode::kKvStorage, "failed to checkpoint the KV store in {} to {}: {}",
                      directory_.path(), directory, status.ToString());
  }
  const ManifestPrefix manifest = files_->manifest();
  STROM_TRY(verify_sizes_and_manifest());
  const Status copied = verify_manifest_copy(directory_.disk(), directory_.files(), manifest, directory);
  if (!copied.ok()) return store_error(directory_.path(), copied.error());
  return marks_->holds();
}

}  // namespace strom::kv

#include "kv/rocks_shared.h"

#include <algorithm>
#include <bit>

#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/table.h>
#include <sched.h>
#if __has_include(<rocksdb/advanced_cache.h>)  // It defines Cache since RocksDB 8.
#include <rocksdb/advanced_cache.h>
#endif

#include "base/logging.h"

namespace strom::kv {
namespace {

// Only errors are for the operator. RocksDB warns of each stall, too, which writers are told as pressure.
class RocksLog final : public rocksdb::Logger {
 public:
  RocksLog() : rocksdb::Logger(rocksdb::InfoLogLevel::ERROR_LEVEL) {}
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}  // lines without a level
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level < GetInfoLogLevel() || level > rocksdb::InfoLogLevel::FATAL_LEVEL) return;
    char line[1024];
    std::vsnprintf(line, sizeof line, format, arguments);
    log_error("kv", "rocksdb: {}", trim(line));
  }
};

// What docs/formats/kv-state.md promises to readers of the files: RocksDB 6.20 opens them.
rocksdb::BlockBasedTableOptions table_options(const RocksConfig& config,
                                              std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;
  table.checksum = rocksdb::kxxHash64;  // Debian's RocksDB has a slow CRC
  table.block_size = config.block_bytes;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  if (config.bloom_bits_per_key > 0)
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(config.bloom_bits_per_key));
  // Indexes and filters count as cached data, so that the memory of many stores has one bound.
  table.block_cache = std::move(cache);
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  // A cache miss then reads one partition of a few KiB, not the megabytes of a file's whole filter or index.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.metadata_block_size = 4 << 10;
  table.pin_top_level_index_and_filter = true;
  return table;
}

// A block that exceeds its cache shard is never cached, and files of earlier versions have whole filters.
std::shared_ptr<rocksdb::Cache> make_block_cache(size_t bytes) {
  constexpr size_t kLeastShardBytes = 16 << 20;
  constexpr int kMostShardBits = 6;
  const auto bits = static_cast<int>(std::bit_width(bytes / kLeastShardBytes)) - 1;
  return rocksdb::NewLRUCache(bytes, std::clamp(bits, 0, kMostShardBits));
}

void set_store_options(rocksdb::Options& options, const RocksConfig& config) {
  // Files that the next compaction reads again are not worth it.
  options.compression_per_level = {rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  options.level_compaction_dynamic_level_bytes = true;
  // Each compaction into the first level reads all of it, so it waits for as much as that has.
  options.level0_file_num_compaction_trigger = 6;
  options.target_file_size_base = config.table_bytes;
  options.max_bytes_for_level_base = config.first_level_bytes;
  options.max_background_compactions = 1;
}

}  // namespace

RocksConfig RocksConfig::from(const Options& options, int processors) {
  const auto bytes = [&](Option<MemorySize> option) {
    return static_cast<size_t>(options.get(option).bytes);
  };
  const int threads = options.get(option::kKvThreads);
  return {.threads = threads > 0 ? threads : processors,
          .block_cache_bytes = bytes(option::kKvBlockCacheSize),
          .write_buffer_bytes = bytes(option::kKvSharedWriteBufferSize),
          .bytes_per_second = options.get(option::kKvRateLimit).bytes,
          .store_write_buffer_bytes = bytes(option::kKvWriteBufferSize),
          .store_write_buffers = options.get(option::kKvWriteBufferCount),
          .block_bytes = bytes(option::kKvBlockSize),
          .bloom_bits_per_key =
              options.get(option::kKvUseBloomFilter) ? options.get(option::kKvBloomBitsPerKey) : 0,
          .table_bytes = bytes(option::kKvTableFileSize),
          .first_level_bytes = bytes(option::kKvFirstLevelSize),
          .pressure_from_tables = options.get(option::kKvSlowdownTrigger)};
}

RocksShared::RocksShared(async::Worker& pool, const RocksConfig& config)
    : config_(config), pool_(pool), cache_(make_block_cache(config.block_cache_bytes)) {
  options_.env->SetBackgroundThreads(config.threads, rocksdb::Env::LOW);
  options_.env->SetBackgroundThreads(config.threads, rocksdb::Env::HIGH);
  options_.info_log = std::make_shared<RocksLog>();
  options_.sst_file_manager.reset(rocksdb::NewSstFileManager(options_.env, options_.info_log));
  options_.rate_limiter.reset(rocksdb::NewGenericRateLimiter(config.bytes_per_second));
  options_.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table_options(config, cache_)));
  set_store_options(options_, config);

  // Its own tables in memory are never written to.
  options_.avoid_flush_during_shutdown = true;
  options_.allow_concurrent_memtable_write = false;
  options_.bytes_per_sync = 1 << 20;
  // Little for each store.
  options_.max_open_files = -1;
  options_.max_file_opening_threads = 1;
  options_.skip_stats_update_on_db_open = true;
  options_.stats_dump_period_sec = 0;
  options_.stats_persist_period_sec = 0;
  options_.max_manifest_file_size = 1 << 20;
  options_.table_cache_numshardbits = 0;
  options_.fail_if_options_file_error = false;  // RocksFiles lets none be written
}

RocksShared::~RocksShared() {
  for (ScratchSlot& slot : scratch_) delete slot.scratch.load();
}

Stores::Memory RocksShared::memory() const {
  return {.write_buffers = *table_bytes_, .cache = cache_->GetUsage()};
}

void RocksShared::limit_writing(int64_t bytes_per_second) {
  if (options_.rate_limiter->GetBytesPerSecond() != bytes_per_second)
    options_.rate_limiter->SetBytesPerSecond(bytes_per_second);
}

std::unique_ptr<LookupScratch> RocksShared::exchange_scratch(std::unique_ptr<LookupScratch> scratch) {
  ScratchSlot& slot = scratch_[static_cast<size_t>(::sched_getcpu()) % scratch_.size()];
  return std::unique_ptr<LookupScratch>(slot.scratch.exchange(scratch.release()));
}

std::unique_ptr<LookupScratch> RocksShared::take_scratch() {
  std::unique_ptr<LookupScratch> scratch = exchange_scratch(nullptr);
  return scratch != nullptr ? std::move(scratch) : std::make_unique<LookupScratch>();
}

void RocksShared::give_back(std::unique_ptr<LookupScratch> scratch) {
  constexpr size_t kMostKeys = 1024;
  if (scratch->keys.size() > kMostKeys) return;
  for (size_t i = 0; i < scratch->keys.size(); ++i) scratch->values[i].Reset();
  scratch->keys.clear();
  exchange_scratch(std::move(scratch));
}

void RocksShared::add(const std::string& directory, FlushedStore& store) {
  std::lock_guard lock(stores_mutex_);
  stores_.emplace(directory, OpenStore{&store});
}

void RocksShared::remove(const std::string& directory) {
  std::lock_guard lock(stores_mutex_);
  stores_.erase(directory);
}

bool RocksShared::is_open(const std::string& directory) {
  std::lock_guard lock(stores_mutex_);
  return stores_.contains(directory);
}

void RocksShared::bound_memory() {
  if (open_bytes_ <= config_.write_buffer_bytes) return;
  if (flushing_.exchange(true)) return;
  pool_.submit([shared = shared_from_this()] { shared->flush_largest(); });
}

void RocksShared::flush_idle() {
  constexpr uint64_t kWorthAFile = 1 << 20;
  std::lock_guard lock(stores_mutex_);
  for (auto& [directory, open] : stores_) {
    const uint64_t writes = open.store->writes();
    if (std::exchange(open.seen, writes) != writes) {
      open.idle = false;
    } else if (!std::exchange(open.idle, true) && open.store->open_bytes() >= kWorthAFile) {
      open.store->begin_flush();
    }
  }
}

// Starts flushes until a quarter of the memory will be free again.
void RocksShared::flush_largest() {
  std::lock_guard lock(stores_mutex_);
  std::vector<std::pair<size_t, FlushedStore*>> stores;
  for (const auto& [directory, open] : stores_) stores.emplace_back(open.store->open_bytes(), open.store);
  std::ranges::sort(stores, std::greater());
  for (const auto& [bytes, store] : stores) {
    if (open_bytes_ <= config_.write_buffer_bytes / 4 * 3) break;
    store->begin_flush();
  }
  flushing_ = false;
}

}  // namespace strom::kv

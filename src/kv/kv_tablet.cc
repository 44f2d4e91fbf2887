#include "kv/kv_tablet.h"

#include <algorithm>

#include "base/logging.h"
#include "kv/indexes.h"
#include "kv/kv_tablet_call.h"
#include "kv/prefix_reader.h"
#include "kv/recovery.h"

namespace strom::kv {

using async::Task;
using model::Offset;

Task<Result<std::shared_ptr<KvTablet>>> KvTablet::open(TabletSurroundings surroundings, Spec spec,
                                                       log::Log& log, Offset watermark,
                                                       async::StopSource& stop, RecoveredState* standby) {
  auto state = STROM_CO_TRY(co_await recover_state(surroundings, spec, log, watermark, stop, standby));
  spec.changelog = nullptr;  // It need not outlive the recovery.
  co_return std::shared_ptr<KvTablet>(new KvTablet(surroundings, std::move(spec), log, std::move(state)));
}

KvTablet::KvTablet(TabletSurroundings surroundings, Spec spec, log::Log& log, RecoveredState state)
    : around_(surroundings),
      spec_(std::move(spec)),
      log_(log),
      store_(std::move(state.store)),
      indexes_(std::move(state.indexes)),
      rows_(around_.rows, state.applied.applied == Offset(0)),
      buffer_(std::move(state.buffer)),
      mark_(state.applied),
      newest_(state.newest),
      turns_(around_.loop),
      scans_(around_.runtime, around_.loop),
      idle_(around_.loop),
      table_changed_(around_.loop),
      sweeper_(around_.loop) {
  if (newest_.ids) ids_.add(*newest_.ids);
  track_buffer(0);
  start_sweeper();
}

KvTablet::~KvTablet() {
  STROM_CHECK(store_ == nullptr, "the KV tablet of bucket {} was not closed", log_.bucket());
}

void KvTablet::track_buffer(size_t before) {
  around_.buffers.used_bytes += buffer_.bytes();
  around_.buffers.used_bytes -= before;
}

Status KvTablet::usable() const {
  if (broken_) return *broken_;
  if (!closing_) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower,
                    "this server is no longer the leader of bucket {}; refresh the metadata", log_.bucket());
}

Error KvTablet::fail_store(Error error) {
  log_error("kv", "KV store failed, restart the server to reopen it bucket={} table={} reason={}",
            log_.bucket(), spec_.path, error.message);
  broken_ = error;
  return error;
}

ValueReader KvTablet::value_reader() const {
  const std::shared_ptr<const ValueCodec>& values = spec_.table->values();
  return values->is_transparent() ? ValueReader() : ValueReader(values, wall_time());
}

Offset KvTablet::apply_until(Offset watermark) {
  const size_t before = buffer_.bytes();
  while (!buffer_.empty() && buffer_.oldest().mark.applied <= watermark && !broken_) {
    const BufferedPut& put = buffer_.oldest();
    Status applied = indexes_ != nullptr ? indexes_->apply(put) : store_->apply(put);
    if (!applied.ok()) {
      if (applied.code() != ErrorCode::kStorageBackpressure) fail_store(applied.error());
      break;
    }
    if (written_during_sweep_) {
      for (const StoreChange& change : put.changes) written_during_sweep_->push_back(change.key.hash);
    }
    rows_.apply(put.changes);
    mark_ = put.mark;
    buffer_.drop_oldest();
  }
  track_buffer(before);
  return std::min(mark_.applied, watermark);
}

Task<Result<StoredValues>> KvTablet::lookup(std::vector<Slice> keys) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  StoredValues values = STROM_CO_TRY(co_await read_store(keys_in(keys), Remember::kYes));
  STROM_CO_TRY(value_reader().read_all(values));
  co_return values;
}

Task<Result<StoredValues>> KvTablet::read_store(std::span<const HashedKey> keys, Remember remember) {
  StoredValues values(keys.size());
  const std::vector<size_t> places = rows_.read(keys, values);
  if (places.empty()) co_return values;
  const std::vector<HashedKey> unknown = at_places(keys, places);
  const int64_t since = rows_.now();
  StoredValues found(unknown.size());
  if (const std::vector<size_t> on_disk = store_->get_cached(unknown, found); !on_disk.empty()) {
    StoredValues read = STROM_CO_TRY(co_await async::run_on(
        around_.runtime.pool(), around_.loop,
        [this, keys = at_places<ByteView>(unknown, on_disk)] { return store_->get(keys); }));
    for (size_t i = 0; i < on_disk.size(); ++i) found[on_disk[i]] = std::move(read[i]);
  }
  for (size_t i = 0; i < places.size(); ++i) {
    std::optional<Slice>& value = found[i];
    if (remember == Remember::kYes)
      rows_.add(unknown[i], value ? std::optional(value->view()) : std::nullopt, since);
    values[places[i]] = std::move(value);
  }
  co_return values;
}

Task<Result<PrefixTotals>> KvTablet::prefix_lookup(std::vector<Slice> prefixes, PrefixSink& sink) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  // The cursor is gone when the work is done: the store may be closed then.
  auto work = [&prefixes, &sink, values = value_reader(),
               owned = store_->cursor(CursorUse::kOneCall)]() mutable {
    const std::unique_ptr<StoreCursor> cursor = std::move(owned);
    return read_prefixes(*cursor, values, prefixes, sink);
  };
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop, std::move(work));
}

Result<std::shared_ptr<Scan>> KvTablet::scan() {
  STROM_TRY(usable());
  return scans_.begin(store_->cursor(CursorUse::kScan), value_reader());
}

Result<int64_t> KvTablet::row_count() const {
  if (mark_.row_count) return *mark_.row_count;
  return make_error(ErrorCode::kInvalidTable,
                    "no row count is available for table {}: its changelog does not distinguish inserts from "
                    "updates ('{}' is 'WAL'), or its KV store was written by an older version",
                    spec_.path, model::kChangelogImageKey);
}

Task<Result<int64_t>> KvTablet::count_rows() {
  const bool has_lost_count = spec_.table->maintains_row_count() && !mark_.row_count;
  if (!spec_.table->info()->options.kv_ttl && !has_lost_count) co_return row_count();
  const std::shared_ptr<Scan> rows = STROM_CO_TRY(scan());
  int64_t count = 0;
  Result<ScanPage> page = ScanPage{.rows = {}, .more = true};
  while (page.ok() && page->more) {
    page = co_await rows->next({.bytes = 1 << 20});
    if (page.ok()) count += page->row_count;
  }
  co_await rows->end();
  if (!page.ok()) co_return page.error();
  co_return count;
}

float KvTablet::pressure() const {
  // Clients slow down by it: half of the memory is for what is on its way at full speed.
  const float used = static_cast<float>(around_.buffers.used_bytes) /
                     static_cast<float>(std::max<size_t>(around_.buffers.max_bytes, 1));
  const float of_indexes = indexes_ != nullptr ? indexes_->pressure() : 0;
  return std::clamp(std::max({store_->pressure(), of_indexes, 2 * used - 1}), 0.0F, 1.0F);
}

Task<Result<StateMark>> KvTablet::checkpoint(std::string directory) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  // After a snapshot, retention may delete the changelog from which an index would recover.
  if (indexes_ != nullptr) co_await indexes_->flush();
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop,
                                   [this, &directory] { return store_->checkpoint(directory); });
}

Task<void> KvTablet::stop_calls() {
  closing_ = true;
  co_await scans_.close();
  co_await sweeper_.stop();
  co_await purger_.stop();
  while (calls_ > 0) co_await idle_.wait(async::Deadline{});
}

Task<Status> KvTablet::release_store(bool flush) {
  const size_t before = buffer_.bytes();
  while (!buffer_.empty()) buffer_.drop_oldest();
  track_buffer(before);
  if (const auto indexes = std::exchange(indexes_, nullptr)) co_await indexes->close(flush);
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop, [this, flush] {
    Status flushed = flush ? store_->flush() : Status();
    store_.reset();
    return flushed;
  });
}

Task<Status> KvTablet::close() {
  auto self = shared_from_this();
  co_await stop_calls();
  if (store_ == nullptr) co_return Status();
  co_return co_await release_store(!broken_);
}

Task<Status> KvTablet::remove() {
  auto self = shared_from_this();
  co_await stop_calls();
  if (store_ != nullptr) (void)co_await release_store(false);
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop,
                                   [this] { return around_.stores.remove(spec_.directory); });
}

}  // namespace strom::kv

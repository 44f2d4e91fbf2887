#include "kv/scan.h"

#include "async/worker.h"
#include "format/kv_batch.h"
#include "kv/visit_values.h"

namespace strom::kv {

using async::Task;

// Used by one thread at a time.
struct Scan::Reader {
  std::unique_ptr<StoreCursor> cursor;
  ValueReader values;
};

Result<ScanPage> read_scan_page(StoreCursor& cursor, ValueReader& values, Scan::PageSize size) {
  format::ValueBatchBuilder page;
  const auto add_unless_full = [&page, &cursor, size](ByteView value) {
    if (page.record_count() >= size.rows || (page.size() >= size.bytes && page.record_count() > 0))
      return false;
    if (size.with_keys) page.add(cursor.key());
    page.add(value);
    return true;
  };
  // The row that finds the page full shows that there are more, and begins the next page.
  const bool more = STROM_TRY(visit_values(cursor, {}, values, add_unless_full));
  if (more) cursor.seek(as_bytes(to_string(cursor.key())));
  cursor.pause();  // until its client wants the next page
  const size_t bytes = page.size();
  const int32_t count = page.record_count();
  return ScanPage{std::move(page).finish_parts(), bytes, count, more};
}

Scan::Scan(async::Runtime& runtime, async::EventLoop& loop, std::unique_ptr<StoreCursor> cursor,
           ValueReader values)
    : runtime_(runtime),
      loop_(loop),
      mark_(cursor->mark()),
      reader_(std::make_shared<Reader>(std::move(cursor), std::move(values))),
      changed_(loop) {}

Scan::~Scan() { STROM_CHECK(reader_ == nullptr, "a scan went away before its end"); }

Task<Result<ScanPage>> Scan::next(PageSize size) {
  STROM_CHECK(!reading_, "two calls read one scan");
  if (ending_) {
    co_return make_error(ErrorCode::kNotLeaderOrFollower,
                         "this server lost leadership of the bucket during the scan; refresh the metadata "
                         "and start a new scan");
  }
  reading_ = true;
  size.with_keys = with_keys_;
  auto page = co_await async::run_on(runtime_.pool(), loop_, [reader = reader_, size] {
    return read_scan_page(*reader->cursor, reader->values, size);
  });
  reading_ = false;
  changed_.notify_all();
  co_return page;
}

Task<void> Scan::end() {
  if (!ending_) {
    ending_ = true;
    if (auto told = std::exchange(told_, nullptr)) told();
    while (reading_) co_await changed_.wait(async::Deadline{});
    // Freeing a cursor may delete files that only it needed.
    co_await async::run_on(runtime_.pool(), loop_, [reader = reader_] {
      reader->cursor.reset();
      return true;
    });
    reader_.reset();
    changed_.notify_all();
  }
  while (reader_ != nullptr) co_await changed_.wait(async::Deadline{});
}

Result<std::shared_ptr<Scan>> Scans::begin(std::unique_ptr<StoreCursor> cursor, ValueReader values) {
  if (closed_) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "this server is no longer the leader of the bucket; refresh the metadata");
  }
  std::erase_if(scans_, [](const auto& scan) { return scan.expired(); });
  auto scan = std::make_shared<Scan>(runtime_, loop_, std::move(cursor), std::move(values));
  scans_.push_back(scan);
  return scan;
}

Task<void> Scans::close() {
  closed_ = true;
  for (auto& each : std::exchange(scans_, {})) {
    if (auto scan = each.lock()) co_await scan->end();
  }
}

}  // namespace strom::kv

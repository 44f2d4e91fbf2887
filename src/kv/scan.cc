#include "kv/scan.h"

#include "async/worker.h"
#include "format/kv_batch.h"

namespace strom::kv {

using async::Task;

namespace {

constexpr size_t kMostReserved = 256 << 20;

}  // namespace

// Used by one thread at a time.
struct Scan::Reader {
  std::unique_ptr<StoreCursor> cursor;

  Result<ScanPage> read(PageSize size);
};

Result<ScanPage> Scan::Reader::read(PageSize size) {
  // A page that grows is copied again and again. The first rows tell how large it may get.
  constexpr int64_t kSample = 64;
  format::ValueBatchBuilder rows;
  bool at_row = STROM_TRY(cursor->next());
  while (at_row && rows.record_count() < size.rows &&
         (rows.record_count() == 0 || rows.size() < size.bytes)) {
    rows.add(cursor->value());
    if (rows.record_count() == kSample) {
      const double expected =
          static_cast<double>(rows.size()) * 1.1 / kSample * static_cast<double>(size.rows);
      rows.reserve(
          static_cast<size_t>(std::min(expected, static_cast<double>(std::min(size.bytes, kMostReserved)))));
    }
    at_row = STROM_TRY(cursor->next());
  }
  if (at_row) cursor->seek(cursor->key());  // the next page begins with this row
  cursor->pause();                          // whenever its client wants it
  const int32_t count = rows.record_count();
  return ScanPage{std::move(rows).finish(), count, at_row};
}

Scan::Scan(async::Runtime& runtime, async::EventLoop& loop, std::unique_ptr<StoreCursor> cursor)
    : runtime_(runtime),
      loop_(loop),
      mark_(cursor->mark()),
      reader_(std::make_shared<Reader>(std::move(cursor))),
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
  auto page =
      co_await async::run_on(runtime_.pool(), loop_, [reader = reader_, size] { return reader->read(size); });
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

Result<std::shared_ptr<Scan>> Scans::begin(std::unique_ptr<StoreCursor> cursor) {
  if (closed_) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "this server is no longer the leader of the bucket; refresh the metadata");
  }
  std::erase_if(scans_, [](const auto& scan) { return scan.expired(); });
  auto scan = std::make_shared<Scan>(runtime_, loop_, std::move(cursor));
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

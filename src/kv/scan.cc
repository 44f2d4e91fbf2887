#include "kv/scan.h"

#include "async/worker.h"
#include "format/kv_batch.h"

namespace strom::kv {

using async::Task;

namespace {

constexpr size_t kMostReserved = 256 << 20;

// A page that grows is copied again and again. The first rows tell how large it may get.
void reserve_page(format::ValueBatchBuilder& page, Scan::PageSize size) {
  const double expected =
      static_cast<double>(page.size()) * 1.1 / page.record_count() * static_cast<double>(size.rows);
  page.reserve(
      static_cast<size_t>(std::min(expected, static_cast<double>(std::min(size.bytes, kMostReserved)))));
}

bool is_page_full(const format::ValueBatchBuilder& page, Scan::PageSize size) {
  return page.record_count() >= size.rows || (page.record_count() > 0 && page.size() >= size.bytes);
}

// What the page lacks; if nothing, one row, which shows whether there are more.
RowBatch::Request rest_of_page(const format::ValueBatchBuilder& page, Scan::PageSize size) {
  if (is_page_full(page, size)) return {.rows = 1};
  return {.rows = static_cast<size_t>(size.rows - page.record_count()),
          .bytes = size.bytes - std::min(size.bytes, page.size())};
}

}  // namespace

// Used by one thread at a time.
struct Scan::Reader {
  std::unique_ptr<StoreCursor> cursor;
  ValueReader values;

  Result<ScanPage> read(PageSize size);
  // Returns whether a row was left over, at which the next page begins.
  Result<bool> add_rows(const RowBatch& batch, PageSize size, format::ValueBatchBuilder& page);
};

Result<bool> Scan::Reader::add_rows(const RowBatch& batch, PageSize size, format::ValueBatchBuilder& page) {
  constexpr int32_t kSample = 64;
  for (const RowBatch::Row& row : batch.rows()) {
    const auto value = values.is_transparent() ? row.value : STROM_TRY(values.read(row.value));
    if (!value) continue;
    if (is_page_full(page, size)) {
      cursor->seek(row.key);
      return true;
    }
    page.add(*value);
    if (page.record_count() == kSample) reserve_page(page, size);
  }
  return false;
}

Result<ScanPage> Scan::Reader::read(PageSize size) {
  format::ValueBatchBuilder page;
  RowBatch batch;
  bool left_over = false;
  for (bool more = true; more && !left_over;) {
    more = STROM_TRY(cursor->next_batch(rest_of_page(page, size), batch));
    left_over = STROM_TRY(add_rows(batch, size, page));
  }
  cursor->pause();  // until its client wants the next page
  const int32_t count = page.record_count();
  return ScanPage{std::move(page).finish(), count, left_over};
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

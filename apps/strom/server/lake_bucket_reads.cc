#include "strom/server/lake_bucket_reads.h"

#include <memory>
#include <utility>

#include <sys/eventfd.h>

#include "process/executable.h"
#include "process/run.h"
#include "strom/server/lake_requests.h"

namespace strom::app {

using async::Task;
using coordinator::LakePage;

namespace {

constexpr size_t kMaxLakePageBytes = size_t{256} << 20;  // rows take twice their size
constexpr Millis kLakePageTimeout = std::chrono::minutes(5);

std::string bucket_rows_request(const coordinator::LakeBucketRead& read, const model::Properties& options) {
  process::Message request{{"bucket", read.bucket.value},
                           {"bucket_count", read.bucket_count},
                           {"snapshot", read.snapshot},
                           {"offsets_file", read.offsets_file}};
  if (!read.records.empty()) request["records"] = read.records;
  if (read.partition) request["partition"] = *read.partition;
  return lake_table_request(std::move(request), *read.table, options);
}

Result<LakePage> parse_lake_page(const process::Message& response) {
  STROM_TRY(process::response_status(response));
  LakePage page;
  for (const auto& row : response.at("rows")) {
    page.push_back({from_hex(row.at(0).get_ref<const std::string&>()),
                    from_hex(row.at(1).get_ref<const std::string&>()),
                    model::Timestamp(row.at(2).get<int64_t>())});
  }
  return page;
}

// The conversation with one child. Its calls block.
struct BucketRowsChild {
  // Empty after the last row.
  Result<LakePage> next_page() {
    if (child == nullptr) {
      child = STROM_TRY(process::ResidentChild::start(
          {.command = {STROM_TRY(process::find_strom_lake(executable)), "bucket-rows"},
           .stop_fd = stop_fd,
           .max_output = kMaxLakePageBytes}));
    }
    const Result<std::string> line = child->ask(std::exchange(request, "\n"), kLakePageTimeout);
    if (line.ok()) return process::read_response(*line, parse_lake_page);
    if (line.code() == ErrorCode::kRequestTimeOut)
      return reword(line.error(), "no rows arrived for {} ms", kLakePageTimeout.count());
    if (line.code() == ErrorCode::kRecordTooLarge)
      return reword(line.error(), "a row exceeds {} bytes", kMaxLakePageBytes / 2);
    return reword(line.error(), "strom-lake {}", line.error().message);
  }

  std::string executable;
  int stop_fd = -1;
  std::string request;
  std::unique_ptr<process::ResidentChild> child = nullptr;
};

}  // namespace

LakeBucketReads::LakeBucketReads(async::Runtime& runtime, std::string executable)
    : runtime_(runtime),
      executable_(std::move(executable)),
      stop_event_(::eventfd(0, EFD_CLOEXEC)),
      turns_(runtime.loop(0)) {}

void LakeBucketReads::stop() {
  stopped_ = true;
  ::eventfd_write(stop_event_.get(), 1);
}

Task<Status> LakeBucketReads::read(coordinator::LakeBucketRead read, model::Properties options,
                                   coordinator::LakePageSink sink) {
  const auto turn = co_await turns_.next();
  async::EventLoop& loop = runtime_.loop(0);
  const std::unique_ptr<async::Worker> thread = runtime_.make_writer("lake-rows");
  BucketRowsChild rows{executable_, stop_event_.get(), bucket_rows_request(read, options)};
  Status done;
  while (done.ok() && !stopped_) {
    Result<LakePage> page = co_await async::run_on(*thread, loop, [&rows] { return rows.next_page(); });
    if (!page.ok()) {
      done = make_error(ErrorCode::kLakeSnapshotNotExist, "failed to read lake snapshot {} of {}: {}",
                        read.snapshot, read.table->path, page.error().message);
    } else if (page->empty()) {
      break;
    } else {
      done = co_await sink(std::move(*page));
    }
  }
  co_await async::run_on(*thread, loop, [&rows] {
    rows.child.reset();
    return true;
  });
  if (stopped_) co_return make_error(ErrorCode::kNetwork, "the server is shutting down");
  co_return done;
}

}  // namespace strom::app

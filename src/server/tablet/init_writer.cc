// INIT_WRITER: an id for an idempotent writer, unique in the cluster and never given twice. Ids are taken
// from the metadata store's counter in ranges; what is left of a range at a restart is skipped.
#include "model/node_paths.h"
#include "rpc/proto/log.pb.h"
#include "rpc/typed.h"
#include "server/handlers.h"
#include "server/tablet/id_ranges.h"

namespace strom::server {

using async::Task;

namespace {

constexpr int64_t kRange = 1000;

}  // namespace

// One shard's range.
class WriterIds {
 public:
  explicit WriterIds(Services& services) : services_(services), refilled_(services.loop()) {}

  Task<Result<proto::InitWriterResponse>> next(rpc::RequestContext context) {
    while (next_ == end_) {
      if (refilling_) {
        if (co_await refilled_.wait(context.deadline) == async::WaitResult::kReady) continue;
        co_return make_error(ErrorCode::kRequestTimeOut, "timed out reserving a writer ID; retry");
      }
      refilling_ = true;
      // Restored metadata has an old counter, and a reissued ID would make new batches look like duplicates.
      // So the counter keeps up with the clock. IDs stay below 2^53, which JSON tools read exactly.
      const int64_t least = services_.runtime().clock().wall_ms() * kRange;
      auto start = co_await services_.home([least](Home& home) {
        return reserve_range(home, std::string(model::node_paths::kWriterIdCounter), kRange, least);
      });
      refilling_ = false;
      refilled_.notify_all();
      if (!start.ok()) co_return std::move(start).error();
      next_ = *start;
      end_ = *start + kRange;
    }
    proto::InitWriterResponse response;
    response.set_writer_id(next_++);
    co_return response;
  }

 private:
  Services& services_;
  int64_t next_ = 0;
  int64_t end_ = 0;
  bool refilling_ = false;
  async::WaitList refilled_;
};

void serve_init_writer(rpc::Dispatcher& dispatcher, Services& services) {
  auto ids = std::make_shared<WriterIds>(services);
  rpc::serve<rpc::ApiKey::kInitWriter>(
      dispatcher,
      [ids](rpc::RequestContext context, proto::InitWriterRequest) { return ids->next(std::move(context)); });
}

}  // namespace strom::server

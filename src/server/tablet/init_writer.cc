// INIT_WRITER: an id for an idempotent writer, unique in the cluster and never given twice. Ids are taken
// from the metadata store's counter in ranges; what is left of a range at a restart is skipped.
#include "model/node_paths.h"
#include "rpc/proto/log.pb.h"
#include "rpc/typed.h"
#include "server/core/handlers.h"
#include "server/core/id_ranges.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::InitWriterResponse>> init_writer(WriterIds& ids, size_t max_request_bytes,
                                                    async::Deadline deadline) {
  const int64_t id = STROM_CO_TRY(co_await ids.next(deadline));
  proto::InitWriterResponse response;
  response.set_writer_id(id);
  response.set_strom_max_request_bytes(max_request_bytes);
  co_return response;
}

}  // namespace

void serve_init_writer(rpc::Dispatcher& dispatcher, Services& services) {
  auto ids = std::make_shared<WriterIds>(
      services, WriterIds::Counter{model::node_paths::kWriterIdCounter, kWriterIdsPerMillisecond});
  rpc::serve<rpc::ApiKey::kInitWriter>(
      dispatcher, [ids, &services](const rpc::RequestContext& context, proto::InitWriterRequest) {
        return init_writer(*ids, services.facts().max_request_bytes, context.deadline);
      });
}

}  // namespace strom::server

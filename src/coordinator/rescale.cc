#include "coordinator/rescale.h"

#include "coordinator/coordinator.h"
#include "coordinator/lake/lake.h"

namespace strom::coordinator {

using async::Task;

Task<Status> Coordinator::announce_table(TablePath path) {
  constexpr std::chrono::seconds kConfirmWithin(10);
  STROM_CO_TRY(check_leads());
  const TableState* table = state_.find_table(path);
  if (table == nullptr) co_return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  UpdateMetadata news;
  for (const auto& [server, registration] : state_.servers) news.servers.push_back(server);
  news.update.tables.push_back(table_info(*table));
  std::vector<Send> sends;
  sends.emplace_back(std::move(news));
  const std::shared_ptr<Delivery> delivery = sender_.send(state_, std::move(sends));
  co_await delivery->wait(scope_.deadline_after(kConfirmWithin));
  if (delivery->finished()) co_return check_leads();
  co_return make_error(ErrorCode::kRequestTimeOut,
                       "timed out after {} s waiting for all tablet servers to confirm a change of table {}; "
                       "check `strom cluster health` and retry",
                       kConfirmWithin.count(), path);
}

Task<Status> submit_rescale(Coordinator& coordinator, Lake& lake, AlterTable event, std::string client) {
  STROM_CO_TRY(co_await lake.submit_ddl(event, client));
  const TableState* table = coordinator.state().find_table(event.path);
  if (table == nullptr || table->registration.bucket_count == event.rescale->bucket_count) co_return Status();
  STROM_CO_TRY(co_await coordinator.announce_table(event.path));
  event.rescale->fenced = true;
  co_return co_await lake.submit_ddl(std::move(event), std::move(client));
}

}  // namespace strom::coordinator

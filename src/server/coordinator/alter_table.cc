// ALTER_TABLE: the options or the columns of a table. STROM_PURGE_ROWS: the time of its latest purge.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/auto_partition.h"
#include "rpc/proto/table.pb.h"
#include "rpc/typed.h"
#include "server/convert/column_changes.h"
#include "server/convert/names.h"
#include "server/coordinator/ingest_worker.h"
#include "server/coordinator/replacement_apis.h"
#include "server/coordinator/system_database.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

Result<coordinator::AlterTable> alteration(const proto::AlterTableRequest& request) {
  coordinator::AlterTable event;
  event.path = table_path(request.table_path());
  event.ignore_if_missing = request.ignore_if_not_exists();
  event.mirror = request.strom_mirror();
  STROM_TRY(event.path.validate());
  auto options = STROM_TRY(option_changes(request.config_changes()));
  event.set = std::move(options.set);
  event.reset = std::move(options.reset);
  event.enforces_ttl = event.mirror == 0 &&
                       (event.set.contains(model::kLogTtlKey) || contains(event.reset, model::kLogTtlKey));
  const int column_count = request.add_columns_size() + request.drop_columns_size() +
                           request.rename_columns_size() + request.modify_columns_size();
  STROM_TRY(check_change_count(column_count));
  const bool columns = column_count > 0;
  if (columns) STROM_TRY(check_descriptor_bytes(ErrorCode::kInvalidTable, request.ByteSizeLong()));
  event.columns = STROM_TRY(column_changes(request));
  if (request.config_changes_size() > 0 && columns) {
    return make_error(ErrorCode::kInvalidAlterTable,
                      "options and columns of table {} can't be altered in one request; send one for each",
                      event.path);
  }
  if (request.has_modify_bucket_count()) {
    if (request.config_changes_size() > 0 || columns) {
      return make_error(ErrorCode::kInvalidAlterTable,
                        "the bucket count of table {} can't be altered together with options or columns; "
                        "send a request for it alone",
                        event.path);
    }
    event.rescale = coordinator::Rescale{request.modify_bucket_count().new_bucket_count()};
    event.rescale->assignment = chosen_replicas(request.modify_bucket_count().assignment());
  }
  return event;
}

bool may_expire_partitions(const coordinator::AlterTable& event) {
  return std::ranges::any_of(event.set, coordinator::is_auto_partition_option,
                             &model::Properties::Entry::first) ||
         std::ranges::any_of(event.reset, coordinator::is_auto_partition_option);
}

Task<Result<Replacements::Removed>> alter_and_keep(Home& home, coordinator::AlterTable event,
                                                   DropRequest::Mode mode, std::string client) {
  const auto replacements = home.replacements;
  if (replacements == nullptr) co_return why_no_coordinator(home.metastore);
  STROM_CO_TRY(check_spares_system_database(event));
  const auto submit_it = [&home, client](coordinator::AlterTable prepared) {
    return submit_at_home(home, std::move(prepared), client);
  };
  co_return co_await replacements->alter(std::move(event), mode, submit_it);
}

Task<Result<proto::AlterTableResponse>> alter(Services& services, std::string client,
                                              proto::AlterTableRequest request) {
  auto event = STROM_CO_TRY(alteration(request));
  if (request.has_strom_worker())
    STROM_CO_TRY(co_await check_ingest_worker(services, request.strom_worker()));
  proto::AlterTableResponse response;
  if (event.set.empty() && event.reset.empty() && event.columns.empty() && !event.rescale) co_return response;
  if (may_expire_partitions(event) || event.enforces_ttl) {
    const auto mode = request.strom_keep() ? DropRequest::Mode::kKeep : DropRequest::Mode::kUnspecified;
    const auto work = [event, mode, client](Home& home) { return alter_and_keep(home, event, mode, client); };
    const Replacements::Removed removed = STROM_CO_TRY(co_await services.home(work));
    if (removed && request.strom_keep()) *response.mutable_strom_removed() = *removed;
  } else {
    STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  }
  ++*services.facts().table_changes;  // The response may overtake UPDATE_METADATA.
  co_return response;
}

Task<Result<proto::PurgeRowsResponse>> submit_row_purge(Services& services, std::string client,
                                                        proto::PurgeRowsRequest request) {
  coordinator::AlterTable event{.path = table_path(request.table_path()), .purges = true};
  STROM_CO_TRY(event.path.validate());
  STROM_CO_TRY(co_await submit(services, event, std::move(client)));
  STROM_CO_TRY(co_await release_kept_rows(services, event.path, std::nullopt));
  co_return proto::PurgeRowsResponse();
}

}  // namespace

void serve_alter_table(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kAlterTable>(dispatcher, services, alter);
  serve_with_client<rpc::ApiKey::kPurgeRows>(dispatcher, services, submit_row_purge);
}

}  // namespace strom::server

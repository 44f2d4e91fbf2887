// STROM_LIST_REPLACEMENTS, STROM_UNDO_REPLACEMENT and STROM_PURGE_REPLACEMENTS.
#include "server/coordinator/replacement_apis.h"

#include "coordinator/replace/switch.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

template <class Response>
Response response_with(Replacements::Listed listed) {
  Response response;
  for (proto::PbReplacement& replacement : listed) *response.add_replacements() = std::move(replacement);
  return response;
}

Task<Result<proto::ListReplacementsResponse>> list_replacements(Services& services,
                                                                proto::ListReplacementsRequest request) {
  const auto path = request.has_table_path() ? std::optional(table_path(request.table_path())) : std::nullopt;
  if (path) STROM_CO_TRY(path->validate());
  if (path && request.has_cut_of()) {
    const auto read = [path = *path, id = model::ReplacementId(request.cut_of())](
                          Replacements& replacements) { return replacements.cut_of(path, id); };
    proto::ListReplacementsResponse response;
    response.set_cut(STROM_CO_TRY(co_await on_replacements(services, read)));
    co_return response;
  }
  const auto list = [path](Replacements& replacements) { return replacements.list(path); };
  co_return response_with<proto::ListReplacementsResponse>(
      STROM_CO_TRY(co_await on_replacements(services, list)));
}

Task<Result<proto::UndoReplacementResponse>> undo_replacement(Services& services, std::string client,
                                                              proto::UndoReplacementRequest request) {
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(path.validate());
  const auto undo = [path, request, client](Replacements& replacements) {
    return replacements.undo(path, model::ReplacementId(request.id()), request.accept_loss(), client);
  };
  auto response = co_await on_replacements(services, undo);
  ++*services.facts().table_changes;  // The response may overtake UPDATE_METADATA.
  co_return response;
}

Task<Result<proto::PurgeReplacementsResponse>> purge_replacements(Services& services, std::string client,
                                                                  proto::PurgeReplacementsRequest request) {
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(path.validate());
  const auto id = request.has_id() ? std::optional(model::ReplacementId(request.id())) : std::nullopt;
  const auto purge = [path, id, client](Replacements& replacements) {
    return replacements.purge(path, id, client);
  };
  co_return response_with<proto::PurgeReplacementsResponse>(
      STROM_CO_TRY(co_await on_replacements(services, purge)));
}

Task<Status> release_at_home(Home& home, model::TablePath path, std::optional<std::string> partition) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return why_no_coordinator(home.metastore);
  STROM_CO_TRY(co_await active->until_leads());
  const coordinator::TableState* table = active->state().find_table(path);
  const auto replacements = home.replacements;
  if (table == nullptr || replacements == nullptr) co_return table == nullptr ? Status() : no_coordinator();
  if (!table->is_partitioned() && table->registration.refill.count == 0 &&
      coordinator::predecessors_of(active->state(), *table).empty())
    co_return Status();
  STROM_CO_TRY(co_await replacements->erase({table->id(), std::nullopt, std::move(partition)}, ""));
  co_return Status();
}

}  // namespace

Task<Status> release_kept_rows(Services& services, model::TablePath path,
                               std::optional<std::string> partition) {
  co_return co_await services.home(
      [path, partition](Home& home) { return release_at_home(home, path, partition); });
}

void serve_replacements(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListReplacements>(dispatcher, services, list_replacements);
  serve_with_client<rpc::ApiKey::kUndoReplacement>(dispatcher, services, undo_replacement);
  serve_with_client<rpc::ApiKey::kPurgeReplacements>(dispatcher, services, purge_replacements);
}

}  // namespace strom::server

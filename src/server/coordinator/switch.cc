// The part of DroppedTables that switches a name to another table, and back.

#include "coordinator/dropped/plan.h"
#include "server/coordinator/dropped_tables.h"

namespace strom::server {

using async::Task;
using coordinator::SwitchTable;

// The successor comes first, so that the table's writers wait as briefly as possible.
Task<Status> DroppedTables::submit_switch(SwitchTable event, std::function<Status()> may_decide,
                                          std::string client) {
  DropPreparation successor(home_, coordinator_, channels_, event.next, scope_);
  DropPreparation predecessor(home_, coordinator_, channels_, event.table, scope_);
  coordinator::KeepDropped& keep = event.keep.how;
  const bool keeps = keep.expires > keep.dropped;
  event.successor = {.dropped = keep.dropped, .expires = keep.expires, .protected_until = keep.dropped};
  if (!event.undoes) co_await successor.run(event.successor);
  if (keeps) co_await predecessor.run(keep);
  // Neither table may lose a row by being closed.
  if (keeps && !event.accept_loss) keep.protected_until = keep.dropped;
  keep.dropped = drop_time(event.path, keep.dropped);
  Status switched = may_decide();
  if (switched.ok()) switched = co_await coordinator_.submit(std::move(event), std::move(client));
  if (switched.ok()) co_return switched;
  co_await successor.undo();
  co_await predecessor.undo();
  co_return switched;
}

Task<Status> DroppedTables::switch_to_successor(SwitchTable event, std::function<Status()> may_decide,
                                                std::string client) {
  const UndropOutcome next{{.id = event.next, .path = event.path}};
  STROM_CO_TRY(co_await submit_switch(std::move(event), std::move(may_decide), std::move(client)));
  // A bucket that has lost rows since its fsync stays offline, as in any table.
  (void)co_await await_leaders(next, false, [](model::TableBucket) -> Task<Error> { co_return Error(); });
  co_return Status();
}

Task<Result<UndropOutcome>> DroppedTables::switch_back(SwitchTable event, NextId next_id,
                                                       std::string client) {
  const coordinator::DroppedState& kept = coordinator_.state().dropped.at(event.next);
  const UndropOutcome outcome{
      .entry = kept.entry, .may_lack_rows = coordinator::undrop_risk(coordinator_.state(), kept).has_value()};
  STROM_CO_TRY(coordinator_.check(event));
  const auto allow = [] { return Status(); };
  STROM_CO_TRY(co_await submit_switch(event, allow, client));
  if (outcome.may_lack_rows) salvage_.note_origin(event.next, coordinator::Salvage::Origin::kUndrop);
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-capturing-lambda-coroutines): await_leaders() owns and awaits it.
  const auto roll_back = [&](model::TableBucket lost) -> Task<Error> {
    // A failed undo must not prolong the keeping.
    const SwitchTable back{
        .path = event.path,
        .table = event.next,
        .next = event.table,
        .keep = {next_id(), {.dropped = outcome.entry.dropped, .expires = outcome.entry.expires}},
        .undoes = event.keep.id,
        .accept_loss = true};
    const bool is_kept_again = (co_await submit_switch(back, allow, client)).ok();
    co_return make_error(
        ErrorCode::kIneligibleReplica,
        "no replica has all acknowledged rows of bucket {} of the earlier table {}{}", lost, event.path,
        is_kept_again
            ? fmt::format("; restore the log's files, or run `strom table undo {} --id {} --accept-loss`",
                          event.path, back.keep.id)
            : ", which is back with that bucket offline; see `strom cluster health`");
  };
  co_return co_await await_leaders(outcome, event.accept_loss, roll_back);
}

}  // namespace strom::server

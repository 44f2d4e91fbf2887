#include "coordinator/producers.h"

#include "base/logging.h"

namespace strom::coordinator {

using async::Task;
using model::BucketNumbers;
using model::NumbersKind;

namespace {

// The id becomes the name of a node and of a directory; upstream holds it to the rules of table names.
Status check_id(const std::string& id) {
  const auto reason = model::invalid_name_reason(id);
  if (!reason) return {};
  return make_error(ErrorCode::kInvalidProducerId, "invalid producer ID '{}': {}", id, *reason);
}

}  // namespace

Task<Result<bool>> Producers::add(std::string id, BucketNumbers offsets,
                                  std::optional<async::Duration> keep_for) {
  STROM_CO_TRY(check_id(id));
  const auto turn = co_await files_.take_turn(NumbersKind::kProducer, id);
  STROM_CO_TRY(coordinator_.check_leads());
  const Timestamp now(runtime_.clock().wall_ms());
  const auto& known = coordinator_.state().producers;
  auto before = known.find(id);
  if (before != known.end() && before->second.expires > now) co_return false;

  auto written = co_await files_.write(NumbersKind::kProducer, id, std::move(offsets));
  Status added = written.ok() ? Status() : Status(written.error());
  if (added.ok()) {
    const model::NumbersNode node{expiration(now, keep_for.value_or(keep_for_)), std::move(*written)};
    added = co_await coordinator_.submit(RegisterProducer{id, node});
  }
  if (added.ok()) co_return true;
  if (const auto permit = co_await coordinator_.permit_release(); permit.ok())
    (void)co_await files_.delete_unused(*permit, coordinator_.state(), NumbersKind::kProducer, id);
  co_return added.error();
}

Task<Result<std::optional<Producers::Offsets>>> Producers::get(std::string id) {
  STROM_CO_TRY(check_id(id));
  const auto turn = co_await files_.take_turn(NumbersKind::kProducer, id);
  STROM_CO_TRY(coordinator_.check_leads());
  auto found = coordinator_.state().producers.find(id);
  if (found == coordinator_.state().producers.end()) co_return std::nullopt;
  const model::NumbersNode node = found->second;
  Offsets offsets{node.expires, {}};
  for (const auto& [table, file] : node.files) {
    auto numbers = STROM_CO_TRY(co_await files_.read(NumbersKind::kProducer, file));
    offsets.offsets.merge(numbers);
  }
  co_return offsets;
}

Task<Status> Producers::remove(std::string id) {
  STROM_CO_TRY(check_id(id));
  const auto turn = co_await files_.take_turn(NumbersKind::kProducer, id);
  co_return co_await coordinator_.submit(DropProducer{id});
}

Task<void> Producers::remove_expired() {
  const Timestamp now(runtime_.clock().wall_ms());
  std::vector<std::string> expired;
  for (const auto& [id, node] : coordinator_.state().producers) {
    if (node.expires <= now) expired.push_back(id);
  }
  for (const std::string& id : expired) {
    const auto turn = co_await files_.take_turn(NumbersKind::kProducer, id);
    const Status removed = co_await coordinator_.submit(DropProducer{id, true});
    if (!removed.ok()) co_return;
  }
  if (!expired.empty()) log_info("coordinator", "producer offsets expired count={}", expired.size());
}

}  // namespace strom::coordinator

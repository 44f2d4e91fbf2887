#include "metastore/etcd/upkeep.h"

#include <deque>

#include "async/join.h"
#include "base/logging.h"
#include "metastore/etcd/admin.h"

namespace strom::metastore::etcd {

using async::Task;

namespace {

constexpr async::Duration kStatusInterval = std::chrono::seconds(3);
constexpr size_t kCompactionsPerHistory = 10;

// etcd checks the size of a request before it finds that these comparisons have no key.
std::string limit_probe(std::string_view flag) {
  if (flag == kRequestBytesFlag)
    return fmt::format(R"({{"compare":[{{"value":"{}"}}]}})", std::string(kMaxRequestBytes / 3 * 4, 'A'));
  std::string body = R"({"compare":[{})";
  for (size_t i = 1; i < kMaxOperations; ++i) body += ",{}";
  return body + "]}";
}

Task<Status> check_limits_of(Gateway& gateway, async::Address member) {
  // A probe costs the member tens of megabytes, so it is skipped if the command line has the flag.
  const auto variables =
      co_await gateway.fetch(member, {"/debug/vars", "", false}, gateway.after(kAnswerTime));
  if (!variables.ok()) co_return Status();
  std::vector<std::string_view> missing;
  for (const std::string_view flag : {kOperationsFlag, kRequestBytesFlag}) {
    const size_t last = variables->rfind(flag.substr(0, flag.find('=')));
    if (last != std::string::npos && std::string_view(*variables).substr(last).starts_with(flag)) continue;
    const auto probed =
        co_await gateway.ask(member, {kTransactionPath, limit_probe(flag), false}, gateway.patience());
    if (probed.code() == ErrorCode::kRecordTooLarge) missing.push_back(flag);
  }
  if (missing.empty()) co_return Status();
  co_return make_error(ErrorCode::kInvalidConfig,
                       "the limits of etcd at {} are too low; start every member with {}", member.to_string(),
                       fmt::join(missing, " "));
}

}  // namespace

Task<Status> check_limits(Gateway& gateway) {
  std::vector<Task<Status>> checks;
  for (const async::Address& member : gateway.endpoints()) checks.push_back(check_limits_of(gateway, member));
  const std::vector<Status> results = co_await async::when_all(gateway.loop(), std::move(checks));
  for (const Status& checked : results) STROM_CO_TRY(checked);
  co_return Status();
}

Task<void> keep_status(std::shared_ptr<Gateway> gateway, StoreStatus& status) {
  EtcdAdmin admin(gateway);
  while (!gateway->stopped()) {
    auto current = co_await admin.status();
    if (gateway->stopped()) break;
    if (current.ok()) {
      status = std::move(*current);
    } else {
      for (StoreMember& member : status.members) {
        member.error = current.code() == ErrorCode::kNetwork ? "it does not answer" : current.error().message;
        member.leader = false;
      }
    }
    const bool healthy = std::ranges::all_of(status.members, &std::string::empty, &StoreMember::error) &&
                         !status.members.empty();
    co_await async::sleep_until(gateway->loop(),
                                gateway->after(healthy ? kStatusInterval : kStatusInterval / 6));
  }
}

Task<void> keep_compacting(std::shared_ptr<Gateway> gateway, async::Duration history) {
  EtcdAdmin admin(gateway);
  std::deque<int64_t> revisions;
  int64_t compacted = 0;
  while (!gateway->stopped()) {
    if (const auto revision = co_await admin.revision(); revision.ok()) revisions.push_back(*revision);
    if (revisions.size() > kCompactionsPerHistory) {
      const int64_t oldest = revisions.front();
      revisions.pop_front();
      const Status done = oldest > compacted ? co_await admin.compact(oldest) : Status();
      if (done.ok()) compacted = oldest;
      if (!done.ok() && !gateway->stopped())
        log_warn("metastore", "failed to compact etcd, retrying reason={}", done.error().message);
    }
    co_await async::sleep_until(gateway->loop(),
                                gateway->after(history / static_cast<int64_t>(kCompactionsPerHistory)));
  }
}

}  // namespace strom::metastore::etcd

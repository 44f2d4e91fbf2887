#include "metastore/etcd/admin.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "async/join.h"
#include "metastore/etcd/gateway.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr async::Duration kUpkeepTimeout = std::chrono::minutes(10);

int64_t quota_in(const std::string& metrics) {
  constexpr std::string_view kName = "\netcd_server_quota_backend_bytes ";
  const size_t found = metrics.find(kName);
  const double bytes =
      found == std::string::npos ? 0 : std::strtod(metrics.c_str() + found + kName.size(), nullptr);
  return bytes > 0 && bytes < 1e18 ? static_cast<int64_t>(bytes) : 0;
}

void describe_member(StoreMember& member, const etcd::Response& status) {
  member.leader = status.leader == member.id;
  member.error = status.leader == 0 ? "it has no leader" : "";
  member.version = status.version;
  member.size_bytes = status.size_bytes;
  member.used_bytes = status.used_bytes;
  member.quota_bytes = std::max<int64_t>(status.quota_bytes, 0);
}

}  // namespace

struct EtcdAdmin::Report {
  etcd::Response status;
  std::vector<StoreMember> members;  // empty from a learner
};

Task<Result<std::unique_ptr<EtcdAdmin>>> EtcdAdmin::open(async::Runtime& runtime, async::EventLoop& loop,
                                                         EtcdConfig config) {
  auto gateway = STROM_CO_TRY(co_await etcd::Gateway::open(runtime, loop, std::move(config)));
  co_return std::make_unique<EtcdAdmin>(std::move(gateway));
}

Task<Result<EtcdAdmin::Report>> EtcdAdmin::report_of(async::Address address) {
  const async::Deadline deadline = gateway_->after(etcd::kAnswerTime);
  const etcd::Request request("/v3/maintenance/status", "{}", false);
  auto status = co_await gateway_->ask(address, request, deadline);
  if (!status.ok()) {
    // The member may have restarted, with another quota, since the pooled connection was last used.
    quotas_.erase(address);
    if (!deadline.passed(gateway_->loop())) status = co_await gateway_->ask(address, request, deadline);
  }
  Report report{.status = STROM_CO_TRY(std::move(status))};
  auto list = co_await gateway_->ask(address, {"/v3/cluster/member/list", "{}", false},
                                     gateway_->after(etcd::kAnswerTime));
  if (list.ok()) report.members = std::move(list->members);
  if (report.status.quota_bytes == 0 && !quotas_.contains(address)) {
    const auto metrics =
        co_await gateway_->fetch(address, {"/metrics", "", false}, gateway_->after(etcd::kAnswerTime));
    if (metrics.ok()) quotas_[address] = quota_in(*metrics);
  }
  if (report.status.quota_bytes == 0 && quotas_.contains(address))
    report.status.quota_bytes = quotas_[address];
  co_return report;
}

Task<Result<StoreStatus>> EtcdAdmin::status() {
  std::vector<async::Address> asked = gateway_->endpoints();
  auto reports =
      co_await async::for_each(gateway_->loop(), asked, asked.size(),
                               [this](async::Address address) { return report_of(std::move(address)); });
  // A member that was cut off or removed has an outdated list.
  const auto best = std::ranges::max_element(reports, {}, [](const Result<Report>& report) {
    if (!report.ok()) return std::tuple(false, false, int64_t{-1});
    return std::tuple(!report->members.empty(), report->status.leader != 0, report->status.revision);
  });
  if (best->code() == ErrorCode::kAuthenticate) co_return best->error();
  if (!best->ok()) co_return gateway_->unavailable(best->error());
  if ((*best)->members.empty()) co_return gateway_->unavailable({.message = "no endpoint lists the members"});
  for (size_t i = 0; i < reports.size(); ++i) {
    if (!reports[i].ok() || reports[i]->status.cluster == (*best)->status.cluster) continue;
    co_return make_error(ErrorCode::kInvalidConfig,
                         "{} and {} belong to different etcd clusters; correct strom.etcd.endpoints",
                         asked[i].to_string(), asked[best - reports.begin()].to_string());
  }

  StoreStatus status{.kind = StoreKind::kEtcd, .members = (*best)->members};
  std::set<std::string> alarms;
  for (StoreMember& member : status.members) {
    const auto is_own = [&member](const Result<Report>& report) {
      return report.ok() && report->status.responder == member.id;
    };
    const auto address = etcd::parse_endpoint(member.client_url);
    member.error = "it has not started";
    if (address.ok() && std::ranges::none_of(reports, is_own)) {
      const auto index = static_cast<size_t>(std::ranges::find(asked, *address) - asked.begin());
      if (index == asked.size()) {
        asked.push_back(*address);
        reports.push_back(co_await report_of(*address));
      }
      member.error =
          reports[index].ok() ? "another member answers at its address" : reports[index].error().message;
    }
    const auto own = std::ranges::find_if(reports, is_own);
    if (own == reports.end()) continue;
    describe_member(member, (*own)->status);
    alarms.insert((*own)->status.alarms.begin(), (*own)->status.alarms.end());
  }
  status.alarms.assign(alarms.begin(), alarms.end());
  std::ranges::sort(status.members, {}, &StoreMember::name);
  co_return status;
}

Task<Result<uint64_t>> EtcdAdmin::change_members(std::string path, std::string body) {
  STROM_CO_TRY(co_await revision());
  const etcd::Response response = STROM_CO_TRY(
      co_await gateway_->ask(gateway_->endpoint(), {path, std::move(body)}, gateway_->patience()));
  co_return response.added_member;
}

Task<Result<uint64_t>> EtcdAdmin::add_member(std::string peer_url, bool learner) {
  STROM_CO_TRY(etcd::parse_endpoint(peer_url));
  co_return co_await change_members(
      "/v3/cluster/member/add", fmt::format(R"({{"peerURLs":[{:?}],"isLearner":{}}})", peer_url, learner));
}

Task<Status> EtcdAdmin::promote_member(uint64_t id) {
  STROM_CO_TRY(co_await change_members("/v3/cluster/member/promote", fmt::format(R"({{"ID":"{}"}})", id)));
  co_return Status();
}

Task<Status> EtcdAdmin::remove_member(uint64_t id) {
  STROM_CO_TRY(co_await change_members("/v3/cluster/member/remove", fmt::format(R"({{"ID":"{}"}})", id)));
  co_return Status();
}

Task<Result<int64_t>> EtcdAdmin::revision() {
  const etcd::Request request(etcd::kRangePath, etcd::encode(etcd::Read{{"/"}, true}));
  const etcd::Response response = STROM_CO_TRY(co_await gateway_->call(request, gateway_->patience()));
  co_return response.revision;
}

Task<Status> EtcdAdmin::compact(int64_t revision) {
  const etcd::Request request("/v3/kv/compaction",
                              fmt::format(R"({{"revision":"{}","physical":true}})", revision));
  const auto done = co_await gateway_->ask(gateway_->endpoint(), request, gateway_->after(kUpkeepTimeout));
  if (done.ok() || done.error().message.contains("has been compacted")) co_return Status();
  co_return done.error();
}

Task<Status> EtcdAdmin::defragment(StoreMember member) {
  const async::Address address = STROM_CO_TRY(etcd::parse_endpoint(member.client_url));
  STROM_CO_TRY(co_await gateway_->ask(address, {"/v3/maintenance/defragment", "{}", false},
                                      gateway_->after(kUpkeepTimeout)));
  co_return Status();
}

Task<Status> EtcdAdmin::disarm() {
  constexpr std::string_view kPath = "/v3/maintenance/alarm";
  const etcd::Response raised = STROM_CO_TRY(co_await gateway_->call({kPath, "{}"}, gateway_->patience()));
  for (const uint64_t member : raised.alarmed_members) {
    const etcd::Request request(
        kPath, fmt::format(R"({{"action":"DEACTIVATE","alarm":"NOSPACE","memberID":"{}"}})", member));
    STROM_CO_TRY(co_await gateway_->call(request, gateway_->patience()));
  }
  co_return Status();
}

}  // namespace strom::metastore

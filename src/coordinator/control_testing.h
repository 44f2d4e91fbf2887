// RecordingControl: tablet servers of which a test sees what arrives and chooses what they answer. Tests
// only. Lives on: one loop.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "async/wait_list.h"
#include "base/contains.h"
#include "coordinator/ports.h"

namespace strom::coordinator::testing {

// Writes down what arrives at the servers; what a server answers is chosen by the test.
class RecordingControl final : public ControlClient {
 public:
  explicit RecordingControl(async::EventLoop& loop) : loop_(loop) {}

  async::Task<Result<std::vector<std::pair<TableBucket, Error>>>> notify_leaders(
      Receiver to, CoordinatorEpoch epoch, std::vector<BucketLeadership> buckets,
      async::Deadline deadline) override {
    std::string text = "lead";
    for (const auto& bucket : buckets)
      text += fmt::format(" {}:{}", bucket.bucket, bucket.leadership.leader_epoch);
    STROM_CO_TRY(co_await arrive(to.server, epoch, std::move(text), deadline));
    std::vector<std::pair<TableBucket, Error>> refused;
    for (const auto& bucket : buckets) {
      if (damaged.contains({to.server, bucket.bucket}))
        refused.emplace_back(bucket.bucket, make_error(ErrorCode::kStorage, "damaged"));
      if (ahead.contains({to.server, bucket.bucket}))
        refused.emplace_back(bucket.bucket, make_error(ErrorCode::kInvalidUpdateVersion, "outdated"));
    }
    co_return refused;
  }
  async::Task<Status> update_metadata(Receiver to, CoordinatorEpoch epoch,
                                      std::map<ServerId, model::TabletServerRegistration> live_servers,
                                      MetadataUpdate update, async::Deadline deadline) override {
    std::string text = fmt::format("update servers={}", live_servers.size());
    for (const auto& table : update.tables) text += fmt::format(" {}", table.path);
    for (const auto& [path, id] : update.dropped_tables) text += fmt::format(" -{}", path);
    co_return co_await arrive(to.server, epoch, std::move(text), deadline);
  }
  async::Task<Result<std::vector<TableBucket>>> stop_replicas(Receiver to, CoordinatorEpoch epoch,
                                                              std::vector<ReplicaStop> replicas,
                                                              async::Deadline deadline) override {
    std::string text = "stop";
    std::vector<TableBucket> stopped;
    for (const ReplicaStop& stop : replicas) {
      text += fmt::format(" {}", stop.bucket);
      if (!contains(keeps, stop.bucket)) stopped.push_back(stop.bucket);
    }
    STROM_CO_TRY(co_await arrive(to.server, epoch, std::move(text), deadline));
    co_return stopped;
  }
  async::Task<Result<LogEnds>> log_ends(Receiver to, std::vector<TableBucket> buckets,
                                        async::Deadline deadline) override {
    STROM_CO_TRY(co_await arrive(to.server, CoordinatorEpoch(0), "ends", deadline));
    LogEnds found;
    for (const TableBucket& bucket : buckets) {
      if (!damaged.contains({to.server, bucket})) found[bucket] = ends[to.server];
    }
    co_return found;
  }
  async::Task<Result<int64_t>> ask_log(ServerId server, TableBucket, LogQuestion question,
                                       model::Offset argument, async::Deadline) override {
    if (!answer_of_log) co_return Error{ErrorCode::kStorage, "the release does not know the question"};
    co_return answer_of_log(server, question, argument);
  }
  async::Task<Result<ReplicaReports>> report_replicas(Receiver to, std::vector<TableBucket>,  // not recorded
                                                      async::Deadline) override {
    co_return reports[to.server];
  }
  async::Task<Result<std::optional<Findings>>> poll_findings(Receiver to, CoordinatorEpoch, StallPoll,
                                                             async::Deadline) override {
    if (silent.contains(to.server)) co_return make_error(ErrorCode::kNetwork, "no answer");
    co_return findings[to.server];
  }
  async::Task<Status> notify_snapshot(Receiver to, CoordinatorEpoch epoch, TableBucket bucket,
                                      model::Offset min_retained, async::Deadline deadline) override {
    co_return co_await arrive(to.server, epoch, fmt::format("snapshot {}:{}", bucket, min_retained),
                              deadline);
  }
  async::Task<Result<std::vector<TableBucket>>> notify_lake(  // seals nothing
      Receiver to, CoordinatorEpoch epoch, LakeNotice notice, async::Deadline deadline) override {
    std::string text = notice.flush ? "flush" : notice.seal ? "seal" : "lake";
    for (const auto& [bucket, offset] : notice.offsets) text += fmt::format(" {}:{}", bucket, offset);
    STROM_CO_TRY(co_await arrive(to.server, epoch, std::move(text), deadline));
    co_return std::vector<TableBucket>();
  }

  std::vector<std::string> arrived(int32_t server) { return arrived_[ServerId(server)]; }
  void forget() { arrived_.clear(); }

  std::map<ServerId, std::vector<ErrorCode>> errors;  // the next answers of a server
  std::set<ServerId> silent, slow;                    // no answers in time; slow: of who leads only
  std::vector<TableBucket> keeps;                     // replicas that can't be deleted
  std::set<Replica> damaged;                          // can't lead or follow
  std::function<Result<int64_t>(ServerId, LogQuestion, model::Offset)> answer_of_log;
  std::map<ServerId, LogEnd> ends;  // of all logs of a server
  std::map<ServerId, ReplicaReports> reports;
  std::map<ServerId, std::optional<Findings>> findings;
  std::set<Replica> ahead;  // have changed their ISR before a notice arrives

 private:
  async::Task<Status> arrive(ServerId server, CoordinatorEpoch epoch, std::string text,
                             async::Deadline deadline) {
    arrived_[server].push_back(fmt::format("{} epoch={}", text, epoch));
    if (silent.contains(server) || (slow.contains(server) && text.starts_with("lead"))) {
      co_await async::sleep_until(loop_, deadline);
      co_return make_error(ErrorCode::kNetwork, "no answer");
    }
    co_await async::sleep_until(loop_, {loop_.now() + std::chrono::milliseconds(1), deadline.stop});
    auto& next = errors[server];
    if (next.empty()) co_return Status();
    const ErrorCode code = next.front();
    next.erase(next.begin());
    co_return make_error(code, "refused");
  }

  async::EventLoop& loop_;
  std::map<ServerId, std::vector<std::string>> arrived_;
};

}  // namespace strom::coordinator::testing

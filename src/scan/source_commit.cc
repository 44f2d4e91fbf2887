#include "scan/source_commit.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/quantity.h"
#include "client/ingest.h"
#include "model/logical_type.h"
#include "scan/cut.h"

namespace strom::scan {

namespace {

constexpr async::Duration kCoordinatorPatience = std::chrono::seconds(2);
constexpr async::Duration kCoordinatorRetryPause = std::chrono::milliseconds(100);

// It retries while a new coordinator takes over.
async::Task<Result<model::CutAnswer>> ask_for_cut(client::Connection& connection, model::CutQuestion question,
                                                  async::Deadline deadline) {
  const async::Deadline retries = deadline.earlier(connection.loop().now() + kCoordinatorPatience);
  while (true) {
    Result<model::CutAnswer> answer = co_await client::pipeline_cut(
        connection, question, deadline.earlier(connection.loop().now() + (2 * kCoordinatorPatience)));
    if (answer.ok() || !client::may_pass(answer.code()) ||
        !co_await connection.pause(kCoordinatorRetryPause, retries))
      co_return answer;
  }
}

// Asks again until the pipeline has reached what the question awaits.
Result<model::CutAnswer> await_cut(const Source& source, const model::CutQuestion& question,
                                   const std::function<Status()>& check_running) {
  const int64_t give_up_ns = source.runtime.clock().monotonic_ns() + async::Duration(source.timeout).count();
  while (true) {
    STROM_TRY(check_running());
    model::CutAnswer answer = STROM_TRY(source.ask([&](client::Admin&, async::Deadline until) {
      return ask_for_cut(source.connection, question, until);
    }));
    if (answer.state != model::CutAnswer::State::kEarly) return answer;
    if (source.runtime.clock().monotonic_ns() >= give_up_ns) {
      return make_error(ErrorCode::kRequestTimeOut, "timed out after {} waiting for {}; pipeline {} is at {}",
                        format_duration(source.timeout), question.after, answer.pipeline,
                        answer.commit.empty() ? "no position yet" : answer.commit);
    }
  }
}

class CommitFixer {
 public:
  CommitFixer(const ScanParts& parts, const TableListing& listing)
      : parts_(parts), table_(parts.request().table), cut_(*parts.request().cut), listing_(listing) {
    for (const auto& [name, partition] : listing.partitions) {
      std::ranges::copy_if(partition.buckets, std::back_inserter(buckets_),
                           [this](const tier::SourceBucket& bucket) {
                             return !cut_.find(Cut::Fact::kEnd, subject_of(bucket.id));
                           });
    }
  }

  Status run() {
    using State = model::CutAnswer::State;
    // An earlier statement of a transaction may have fixed the buckets before the awaited position.
    const bool awaits = cut_.is_transaction() && !cut_.after().empty();
    const std::string awaited =
        awaits ? fmt::format("{}/{}", table_.path, crc32c(as_bytes(cut_.after()))) : "";
    if (buckets_.empty() && (!awaits || cut_.find(Cut::Fact::kAwaited, awaited))) return {};
    if (cut_.find(Cut::Fact::kCommit, "")) return give_up("the coordinator is unavailable");
    const Result<model::CutAnswer> answer = agreed_answer();
    if (!answer.ok()) {
      if (!cut_.after().empty()) return answer.error();
      STROM_TRY(parts_.check_running());
      cut_.fix(Cut::Fact::kCommit, "", model::kNoCut);
      return give_up("the coordinator is unavailable");
    }
    // Only a coordinator without cuts calls a pipeline's table plain.
    if (answer->state == State::kPlain)
      return answer->warning ? give_up("the coordinator has an earlier release") : Status();
    if (answer->state == State::kExpired && cut_.is_transaction())
      return cut_.lose(table_.path, "the coordinator no longer knows that commit of its source");
    if (awaits) cut_.fix(Cut::Fact::kAwaited, awaited, 1);
    if (buckets_.empty()) return {};
    if (answer->state == State::kExpired)
      return give_up("the coordinator no longer knows the one of its other tables");
    if (answer->logical_types != model::logical_types_checksum(table_.custom_properties)) {
      cut_.mark_changed_types();
      return cut_.lose(table_.path, "a column's type has changed since");
    }
    if (answer->state != State::kMember) {
      const std::string own = answer->warning.value_or("");
      return warn(own.empty() ? inconsistency("its pipeline has not reached one yet") : own, true);
    }
    if (const std::string_view reason = obstacle(*answer); !reason.empty()) return give_up(reason);
    cut_.fix(Cut::Fact::kIsAtCommit, table_.path.to_string(), 1);
    for (const tier::SourceBucket& bucket : buckets_) {
      const model::Offset end = end_in(*answer, bucket);
      cut_.fix(Cut::Fact::kEnd, subject_of(bucket.id),
               (is_past(*answer, bucket) ? end : std::max(end, bucket.end)).value);
    }
    return {};
  }

 private:
  static model::Offset end_in(const model::CutAnswer& answer, const tier::SourceBucket& bucket) {
    return answer.table.buckets.at(static_cast<size_t>(bucket.id.bucket.value)).end;
  }

  // Otherwise only clients have written to it since, which the cut must not hide.
  static bool is_past(const model::CutAnswer& answer, const tier::SourceBucket& bucket) {
    return bucket.source_end.value_or(bucket.end) > end_in(answer, bucket);
  }

  // Returns the answer for the cut that the statement's other scans have too.
  Result<model::CutAnswer> agreed_answer() const {
    using Use = model::CutQuestion::Use;
    model::CutQuestion question{.table = table_.path,
                                .table_id = table_.table_id,
                                .use = cut_.is_transaction() ? Use::kTransaction : Use::kStatement,
                                .after = cut_.after()};
    for (const tier::SourceBucket& bucket : buckets_)
      question.source_ends[bucket.id.bucket.value] =
          std::min(bucket.source_end.value_or(bucket.end), bucket.end);
    while (true) {
      for (const std::string& id : cut_.subjects(Cut::Fact::kCommit, ""))
        question.named[id] = cut_.find(Cut::Fact::kCommit, id).value();
      model::CutAnswer answer =
          STROM_TRY(await_cut(parts_.source(), question, [this] { return parts_.check_running(); }));
      if (answer.state == model::CutAnswer::State::kPlain ||
          answer.state == model::CutAnswer::State::kExpired ||
          cut_.fix(Cut::Fact::kCommit, answer.pipeline_id, answer.number) == answer.number)
        return answer;
    }
  }

  // Returns why the buckets cannot be read at the cut, or an empty string.
  std::string_view obstacle(const model::CutAnswer& answer) const {
    const auto& removal = listing_.snapshot ? listing_.snapshot->node.removal : std::nullopt;
    const bool has_new_erasure =
        std::max(table_.purged.value, removal ? removal->time.value : 0) >= answer.covers_ms;
    const bool can_undo = table_.options.changelog_image == model::ChangelogImage::kFull;
    if (table_.has_primary_key() && !can_undo && !listing_.snapshot)
      return "its changelog has no before images";
    const bool can_rewind = table_.has_primary_key() && can_undo && listing_.snapshot &&
                            !parts_.keeps_expired_rows() &&
                            !model::has_lake_only_rows(listing_.snapshot->node, false) &&
                            !listing_.snapshot->node.may_outlive_state();
    for (const tier::SourceBucket& bucket : buckets_) {
      if (std::cmp_not_equal(answer.table.buckets.size(), bucket.bucket_count))
        return "it has other buckets now";
      const model::LeaderEpoch loss =
          answer.table.buckets[static_cast<size_t>(bucket.id.bucket.value)].loss_epoch;
      if (bucket.loss_epoch.value_or(loss) != loss) return "its log has lost records";
      if (!is_past(answer, bucket)) continue;
      // ANS-4: the deletes of an erasure may be among the changes that the cut undoes.
      if (has_new_erasure && (table_.purged.value > 0 || removal)) return "rows were just erased from it";
      const model::Offset end = end_in(answer, bucket);
      const std::optional<model::Offset> tiered = tiered_end(listing_.snapshot, bucket);
      if (table_.has_primary_key() && end < bucket.start && answer.is_newest)
        return "retention has deleted its changes since the last one";
      if (tiered > end && answer.is_newest && !can_rewind)
        return "its lake has a part of a later transaction";
    }
    return {};
  }

  std::string inconsistency(std::string_view reason) const {
    return fmt::format("the statement may not see {} at one commit of its source, because {}", table_.path,
                       reason);
  }

  Status give_up(std::string_view reason) { return warn(inconsistency(reason), false); }

  Status warn(const std::string& text, bool is_of_pipeline) {
    cut_.fix(Cut::Fact::kIsAtCommit, table_.path.to_string(), 0);
    if (!cut_.after().empty()) {
      // The listing has preceded the wait.
      for (const auto& [id, end] : STROM_TRY(parts_.reader().ends(buckets_)))
        cut_.fix(Cut::Fact::kEnd, subject_of(id), end.value);
    }
    if (is_of_pipeline && cut_.use_of(table_.path).has_pipeline_warning.exchange(true)) return {};
    cut_.warn(parts_.source(), table_.path, text);
    return {};
  }

  const ScanParts& parts_;
  const model::TableInfo& table_;
  Cut& cut_;
  const TableListing& listing_;
  std::vector<tier::SourceBucket> buckets_;  // those whose ends are not fixed
};

}  // namespace

Status await_source_commit(const Source& source, const model::TableInfo& table, const std::string& after,
                           const std::atomic<bool>& cancelled) {
  const auto check_running = [&]() -> Status {
    if (!cancelled) return {};
    return make_error(ErrorCode::kRequestTimeOut, "the wait for {} was cancelled", after);
  };
  STROM_TRY(
      await_cut(source, {.table = table.path, .table_id = table.table_id, .after = after}, check_running));
  return {};
}

Status fix_source_commit(const ScanParts& parts, const TableListing& listing) {
  const model::TableInfo& table = parts.request().table;
  if (table.is_partitioned() || !table.custom_properties.contains(model::kSourceNameKey)) return {};
  return CommitFixer(parts, listing).run();
}

}  // namespace strom::scan

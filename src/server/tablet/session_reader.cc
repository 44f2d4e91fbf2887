#include "server/tablet/session_reader.h"

#include <algorithm>
#include <map>

#include "server/access/client_tokens.h"
#include "server/tablet/fetch_tally.h"

namespace strom::server {

using async::Task;
using model::TableBucket;
using rpc::FetchLogRequest;

namespace {

// A follower's new high watermark waits this long for records to travel with. Readers of that follower see a
// row so much later.
constexpr async::Duration kWatermarkDelay = std::chrono::milliseconds(5);
// No event tells that a follower has become able or unable to serve the readers of its rack.
constexpr async::Duration kRackCheckInterval = std::chrono::seconds(2);

// Whether the bucket has records that the response has no room for.
bool is_starved(const FetchPartAnswer& done) {
  if (done.answer.error || done.available() > 0) return false;
  return done.part.follower ? done.part.from < done.next : done.answer_full || done.held_back;
}

}  // namespace

// One request. It keeps the newest answer of each bucket that it has read.
class SessionReader::Poll {
 public:
  Poll(SessionReader& reader, const rpc::RequestContext& context, FetchSession& session,
       const FetchLogRequest& request, Terms terms)
      : reader_(reader),
        services_(reader.services_),
        context_(context),
        session_(session),
        terms_(std::move(terms)),
        look_{.follower = request.follower,
              .max_bytes = request.max_bytes,
              .follower_incarnation = request.follower_incarnation,
              .read_through = request.read_through} {}

  Task<Result<FetchPartAnswers>> run() {
    async::EventLoop& loop = services_.loop();
    std::vector<TableBucket> due = std::exchange(session_.due_, {});
    if (terms_.rack_reader != nullptr && loop.now() - session_.read_all_at_ >= kRackCheckInterval) {
      for (const auto& [bucket, entry] : session_.entries_) due.push_back(bucket);
      session_.read_all_at_ = loop.now();
    }
    bool is_last = terms_.min_bytes == 0;
    while (true) {
      STROM_CO_TRY(co_await look(std::move(due)));
      if (is_last || loop.now() >= terms_.until || context_.deadline.stopped() || session_.is_closed()) break;
      const Progress progress = assess();
      if (progress.is_complete) break;
      if (progress.has_watermark) terms_.until = std::min(terms_.until, loop.now() + kWatermarkDelay);
      due = drop_open_answers();
      if (progress.has_unread) continue;
      context_.memory->release();
      is_last =
          !co_await services_.tablet().waits.wait(*session_.changed_, {terms_.until, context_.deadline.stop});
    }
    if (tally_.is_counting()) STROM_CO_TRY(co_await look(stop_counting()));
    FetchPartAnswers answers = conclude();
    const auto max_bytes = static_cast<size_t>(std::max(1, look_.max_bytes));
    STROM_CO_TRY(co_await reader_.reader_.add_last_batches(context_, answers, max_bytes));
    co_return answers;
  }

 private:
  struct Read {
    FetchSession::Entry* entry = nullptr;  // the entries do not change during a request
    FetchPartAnswer done;
    model::Offset from;  // where the next look begins, which a filter moves
  };
  struct Progress {
    bool is_complete = false;
    bool has_unread = false;
    bool has_watermark = false;  // that the follower does not know
  };

  // Whether the bucket has more to say than its high watermark.
  static bool is_open(const Read& read) {
    const FetchPartAnswer& done = read.done;
    const auto& filtered_end = done.answer.filtered_end_offset;
    return done.answer.error || done.answer.remote || done.read_replica || done.available() > 0 ||
           is_starved(done) || (filtered_end && filtered_end != read.entry->asked.fetch_offset);
  }

  // Reads these buckets, and those that have changed.
  Task<Status> look(std::vector<TableBucket> due) {
    std::ranges::copy(session_.changed_->take(), std::back_inserter(due));
    const std::vector<std::shared_ptr<replica::Subscription>> subscriptions = plan(due);
    if (subscriptions.empty()) co_return Status();
    const std::vector<FetchFilters::Filter> filters = STROM_CO_TRY(co_await reader_.filters_.of(look_));
    while (true) {
      FetchPartAnswers answers = STROM_CO_TRY(co_await reader_.reader_.read(
          context_, look_, filters, 0, false, terms_.rack_reader, subscriptions, &tally_));
      if (answers.size() < subscriptions.size()) co_return Services::stopping();
      const auto is_download = [](const FetchPartAnswer& done) { return done.answer.remote.has_value(); };
      if (look_.read_through || std::ranges::none_of(answers, is_download) ||
          co_await token_covers_remote_logs(services_, context_.connection->session)) {
        for (FetchPartAnswer& done : answers) keep(std::move(done));
        co_return Status();
      }
      look_.read_through = true;
      context_.memory->release();
    }
  }

  // Makes look_ name the buckets in turn, and returns their subscriptions in that order.
  std::vector<std::shared_ptr<replica::Subscription>> plan(const std::vector<TableBucket>& due) {
    std::vector<std::pair<const TableBucket, FetchSession::Entry>*> entries;
    for (const TableBucket& bucket : due) {
      if (const auto found = session_.entries_.find(bucket); found != session_.entries_.end())
        entries.push_back(&*found);
    }
    std::ranges::sort(entries, {}, [](const auto* entry) { return entry->second.turn; });
    entries.erase(std::unique(entries.begin(), entries.end()), entries.end());
    std::vector<std::shared_ptr<replica::Subscription>> subscriptions;
    look_.tables.clear();
    for (const auto* entry : entries) {
      const TableBucket& key = entry->first;
      if (look_.tables.empty() || look_.tables.back().table != key.table)
        look_.tables.push_back(session_.tables_.at(key.table).options);
      FetchLogRequest::Bucket& asked = look_.tables.back().buckets.emplace_back(entry->second.asked);
      if (const auto read = reads_.find(key); read != reads_.end()) asked.fetch_offset = read->second.from;
      subscriptions.push_back(entry->second.subscription);
    }
    return subscriptions;
  }

  void keep(FetchPartAnswer done) {
    Read& read = reads_[done.part.key];
    read.entry = &session_.entries_.at(done.part.key);
    read.from = done.part.filter && !done.part.count_from && !done.answer.error ? done.next : done.part.from;
    read.done = std::move(done);
  }

  Progress assess() const {
    Progress progress;
    size_t bytes = 0;
    size_t stuck = 0;  // buckets from which a wait brings nothing more
    for (const auto& [bucket, read] : reads_) {
      const FetchPartAnswer& done = read.done;
      const bool has_failed = done.answer.error.has_value();
      bytes += done.available();
      if (has_failed || done.held_back) ++stuck;
      if (done.answer_full || done.answer.remote || done.read_replica ||
          (has_failed && (terms_.errors_end_wait || !done.can_wait)))
        progress.is_complete = true;
      if (done.unread) progress.has_unread = true;
      if (done.part.follower && !has_failed && done.answer.high_watermark != read.entry->high_watermark)
        progress.has_watermark = true;
    }
    if (bytes >= terms_.min_bytes || stuck == session_.size()) progress.is_complete = true;
    return progress;
  }

  // A request holds no records while it waits. Returns the buckets that the next look must read again.
  std::vector<TableBucket> drop_open_answers() {
    std::vector<TableBucket> open;
    for (auto& [bucket, read] : reads_) {
      if (!is_open(read)) continue;
      tally_.add(read.done);
      if (read.done.counted == 0 || read.done.unread) open.push_back(bucket);
    }
    return open;
  }

  // Returns the buckets that the final look must read.
  std::vector<TableBucket> stop_counting() {
    tally_ = {};
    std::vector<TableBucket> counted;
    for (auto& [bucket, read] : reads_) {
      if (!is_open(read)) continue;
      counted.push_back(bucket);
      read.done.answer.records.reset();
    }
    return counted;
  }

  // Notes what the response says, and what the next request must read.
  FetchPartAnswers conclude() {
    pass_turns();
    FetchPartAnswers answers;
    for (auto& [bucket, read] : reads_) {
      FetchSession::Entry& entry = *read.entry;
      const rpc::FetchLogResponse::Bucket& answer = read.done.answer;
      const bool open = is_open(read);
      if (open || !read.done.is_settled) session_.due_.push_back(bucket);
      const bool is_named = std::exchange(entry.is_named, false);
      if (!is_named && !open && answer.high_watermark == entry.high_watermark &&
          answer.min_retain_offset == entry.min_retain)
        continue;
      entry.high_watermark = answer.high_watermark;
      entry.min_retain = answer.min_retain_offset;
      answers.push_back(std::move(read.done));
    }
    return answers;
  }

  // Buckets that found no room keep their turns, and so come first next time. The others go to the back,
  // after them the one that was served first, so that the same bucket does not always get what is left.
  void pass_turns() {
    std::vector<Read*> passing;
    for (auto& [bucket, read] : reads_) {
      if (!is_starved(read.done)) passing.push_back(&read);
    }
    std::ranges::sort(passing, {}, [](const Read* read) { return read->entry->turn; });
    const auto first = std::ranges::find_if(passing, [](const Read* read) { return read->done.bytes() > 0; });
    if (first != passing.end()) std::rotate(passing.begin(), first + 1, passing.end());
    for (Read* read : passing) read->entry->turn = ++session_.turns_;
  }

  SessionReader& reader_;
  Services& services_;
  const rpc::RequestContext& context_;
  FetchSession& session_;
  Terms terms_;
  FetchLogRequest look_;  // the buckets of the current look
  std::map<TableBucket, Read> reads_;
  FetchTally tally_;
};

Task<Result<FetchPartAnswers>> SessionReader::read(const rpc::RequestContext& context, FetchSession& session,
                                                   const FetchLogRequest& request, Terms terms) {
  Poll poll(*this, context, session, request, std::move(terms));
  Result<FetchPartAnswers> answers = co_await poll.run();
  session.is_busy_ = false;
  if (!answers.ok()) session.close();
  co_return answers;
}

}  // namespace strom::server

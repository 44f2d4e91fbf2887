#include "ingest/mysql/history.h"

#include "base/strings.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kMaxQuotedGtidBytes = 200;

Error rolled_back(std::string_view finding) {
  return make_error(kHistoryLost, "{}, so the source was replaced or rolled back, or its binlog was reset",
                    finding);
}

bool has_transactions(const GtidSet& executed, const GtidSet& ingested) {
  return executed.contains(ingested.without_former_origins()) &&
         std::ranges::all_of(ingested.last_gtids(), [&](const Gtid& last) {
           return !executed.has_origin(last.origin) || executed.contains(last);
         });
}

}  // namespace

Status History::create() {
  stored_ = {};
  former_index_.reset();
  STROM_TRY(adopt_server());
  STROM_TRY(count_rows_as_ingested());
  return choose_sample();
}

Status History::adopt_server() {
  files_.server = stored_.server = STROM_TRY(server_identity(files_.connection));
  const BinlogStatus status = STROM_TRY(BinlogStatus::read(files_.connection));
  files_.base_name = stored_.base_name = status.file.substr(0, status.file.rfind('.'));
  stored_.seen = status.end;
  stored_.created = STROM_TRY(files_.creation_time(status.end));
  return {};
}

// The stream replaces the sample, but the source may stay idle until a failover.
Status History::choose_sample() {
  if (!files_.settings.dialect.mariadb || stored_.ingested.empty()) return {};
  const Gtid last = stored_.ingested.without_former_origins().last_gtids().front();
  stored_.sample = STROM_TRY(find_transaction(files_, catalog_, last)).value_or(LoggedTransaction());
  return {};
}

Status History::resume(const std::string& state) {
  stored_ = STROM_TRY(StoredHistory::parse(state));
  files_.server = stored_.server;
  files_.base_name = stored_.base_name;
  if (STROM_TRY(server_identity(files_.connection)) != stored_.server) {
    Status moved = fail_over();
    if (!moved.ok()) stored_ = STROM_TRY(StoredHistory::parse(state));
    return moved;
  }
  STROM_TRY(BinlogStatus::read(files_.connection));
  STROM_TRY(verify_seen());
  if (STROM_TRY(is_retained(stored_.seen))) {
    if (!stored_.ingested.empty()) return {};
    STROM_TRY(count_rows_as_ingested());
    return choose_sample();
  }
  const std::string file = files_.name(stored_.seen);
  if (!stored_.ingested.empty())
    STROM_TRY(expect_ingested("the source was replaced or rolled back: it has no " + file));
  const LogPosition oldest = STROM_TRY(first_retained(stored_.seen));
  if (STROM_TRY(files_.creation_time(oldest)) < stored_.created)
    return rolled_back(fmt::format("{} is older than {}", files_.name(oldest), file));
  return make_error(
      kLogLost, "the source has purged {}, which the pipeline needs; raise binlog_expire_logs_seconds", file);
}

Status History::fail_over() {
  const std::string former = stored_.server;
  STROM_TRY(adopt_server());
  const std::string finding =
      fmt::format("the source was replaced: it is server {} instead of {}", stored_.server, former);
  if (stored_.ingested.empty()) {
    return make_error(kHistoryLost, "{}, and the checkpoint has no GTIDs{}", finding,
                      files_.settings.dialect.mariadb ? "" : "; a failover needs gtid_mode=ON");
  }
  STROM_TRY(expect_ingested(finding));
  former_index_ = std::exchange(stored_.index, {});
  const bool relies_on_catalog = stored_.pending.relies_on_catalog();
  stored_.pending = {};
  if (relies_on_catalog) stored_.pending.rely_on_catalog(stored_.seen);
  return {};
}

Status History::expect_ingested(const std::string& finding) {
  // A replica can catch up and be promoted between the two queries, so this one comes first.
  const Result<bool> replica = is_replica(files_.connection);
  if (replica.code() == ErrorCode::kNetwork) return replica.error();
  const GtidSet executed = STROM_TRY(ServerGtids::read(files_.connection)).executed;
  if (!has_transactions(executed, stored_.ingested)) {
    const std::string sets = fmt::format("it has '{}', but the pipeline has ingested '{}'",
                                         utf8_prefix(executed.to_string(), kMaxQuotedGtidBytes),
                                         utf8_prefix(stored_.ingested.to_string(), kMaxQuotedGtidBytes));
    const bool related = executed.empty() || !executed.intersection(stored_.ingested).empty();
    if (!related || (replica.ok() && !*replica))
      return make_error(kHistoryLost, "{}, and lacks ingested transactions: {}", finding, sets);
    return make_error(kReplicaBehind,
                      "the source is a replica that is behind: {}; let it catch up, or run `strom ingest "
                      "resync {}`, which deletes the rows that it lacks",
                      sets, files_.settings.options.pipeline.name);
  }
  if (!files_.settings.dialect.mariadb || stored_.sample.seconds == 0) return {};
  // With this setting, a replica logs its own time.
  if (STROM_TRY(files_.connection.query_one("SELECT @@global.secure_timestamp", 1))[0] == "YES") return {};
  const auto found = STROM_TRY(find_transaction(files_, catalog_, stored_.sample.gtid));
  if (!found || found->seconds == stored_.sample.seconds) return {};
  return make_error(kHistoryLost, "{}, and its transaction {}-{} is not the one that the pipeline ingested",
                    finding, found->gtid.origin, found->gtid.number);
}

Result<std::optional<LogPosition>> History::translate(LogPosition stored) {
  STROM_CHECK(has_new_positions(), "only a failover changes positions");
  if (!translated_.contains(stored)) {
    const auto next = translated_.lower_bound(stored);
    const auto hint = next == translated_.begin() ? std::nullopt : std::prev(next)->second;
    auto found = STROM_TRY(find_position(files_, catalog_, former_index_->before(stored), hint));
    if (found) stored_.index.add(found->position, found->earlier);
    translated_[stored] = std::move(found);
  }
  return translated_[stored].transform([](const GtidPosition& found) { return found.position; });
}

void History::keep_positions(const std::vector<LogPosition>& positions) {
  stored_.index.keep(positions);
  stored_.pending.keep(positions);
}

Result<LogPosition> History::read_end() {
  executed_ = STROM_TRY(ServerGtids::read(files_.connection)).executed;
  const LogPosition end = STROM_TRY(BinlogStatus::read(files_.connection)).end;
  if (end < stored_.seen) {
    return rolled_back(fmt::format("the binlog ends at {}:{}, but had reached {}:{}", files_.name(end),
                                   offset_of(end), files_.name(stored_.seen), offset_of(stored_.seen)));
  }
  if (file_of(end) != file_of(stored_.seen)) {
    STROM_TRY(verify_seen());
    stored_.created = STROM_TRY(files_.creation_time(end));
  }
  stored_.seen = end;
  stored_.index.add(end, executed_);
  if (executed_.empty()) stored_.ingested = {};
  return end;
}

Status History::count_rows_as_ingested() {
  STROM_TRY(read_end());
  stored_.ingested.add(executed_);
  return {};
}

Status History::advance(LogPosition position, std::span<const LoggedTransaction> transactions,
                        const Gtid& open) {
  if (file_of(position) > file_of(stored_.seen)) STROM_TRY(read_end());
  if (file_of(position) == file_of(stored_.seen)) stored_.seen = std::max(stored_.seen, position);
  stored_.index.add(transactions);
  for (const LoggedTransaction& transaction : transactions) {
    stored_.ingested.add(transaction.gtid);
    // No other server can show that it has a transaction without a GTID.
    if (transaction.gtid.origin.empty()) stored_.ingested = {};
  }
  stored_.ingested.add(open);
  if (files_.settings.dialect.mariadb && !transactions.empty()) stored_.sample = transactions.back();
  return {};
}

Result<LogPosition> History::first_retained(LogPosition from) {
  if (STROM_TRY(is_retained(from))) return from;
  const auto oldest = STROM_TRY(files_.connection.query_one("SHOW BINARY LOGS", 1));
  return log_position(STROM_TRY(file_number(oldest[0])), kFirstEventOffset);
}

Result<Connection> History::open_stream(LogPosition from) {
  STROM_TRY(verify_seen());
  return files_.request(from, AtEnd::kWait);
}

Result<bool> History::is_retained(LogPosition position) {
  const auto sizes = STROM_TRY(files_.sizes());
  const std::string name = files_.name(position);
  if (const auto file = sizes.find(log_position(file_of(position), kFirstEventOffset)); file != sizes.end()) {
    if (file->second >= offset_of(position)) return true;
    return rolled_back(fmt::format("{} has {} bytes, but had {}", name, file->second, offset_of(position)));
  }
  if (!sizes.empty() && sizes.begin()->first > position) return false;
  return rolled_back(name + " does not exist");
}

Status History::verify_seen() {
  // A running stream may have finished a file that was purged since.
  if (!STROM_TRY(is_retained(stored_.seen))) return {};
  const Result<uint32_t> created = files_.creation_time(stored_.seen);
  // The purge can also come between the two requests.
  if (!created.ok()) return STROM_TRY(is_retained(stored_.seen)) ? Status(created.error()) : Status();
  if (*created == stored_.created) return {};
  return rolled_back(files_.name(stored_.seen) + " is not the file that the pipeline read");
}

}  // namespace strom::ingest::mysql

// `strom table info --buckets`: the offsets, leader, replicas and ISR of each bucket.
#include <fmt/format.h>

#include "cli/admin/health_report.h"
#include "cli/admin/table_info.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

struct OffsetRange {
  model::Offset begin;
  model::Offset end;
};

struct BucketLine {
  std::string partition;
  size_t bucket = 0;
  std::optional<model::ServerId> leader;
  client::Placement::Replicas replicas;
  std::optional<OffsetRange> offsets;
};

Result<std::vector<model::PhysicalTablePath>> parts_of(const model::TableInfo& table, Session& session) {
  if (!table.is_partitioned()) return std::vector<model::PhysicalTablePath>{{table.path, std::nullopt}};
  const auto partitions = STROM_TRY(session.ask(&Admin::list_all_partitions, table.path));
  std::vector<model::PhysicalTablePath> parts;
  parts.reserve(partitions.size());
  for (const auto& info : partitions) parts.push_back({table.path, info.partition.name()});
  return parts;
}

Status list_ranges(const model::PhysicalTablePath& part, Session& session, std::vector<OffsetRange>& ranges) {
  const auto offsets = [&](client::Position position) {
    return session.ask(&Admin::offsets, part, position);
  };
  const auto begins = STROM_TRY(offsets(client::Position::earliest()));
  const auto ends = STROM_TRY(offsets(client::Position::latest()));
  for (size_t i = 0; i < begins.size() && i < ends.size(); ++i) ranges.push_back({begins[i], ends[i]});
  return {};
}

// Replicas and ISR matter most when a leader is missing, so the first failure to list offsets goes to
// `failure`, and the remaining lines have no offsets.
Result<std::vector<BucketLine>> bucket_lines(const model::TableInfo& table, Session& session,
                                             Status& failure) {
  std::vector<BucketLine> all;
  for (const model::PhysicalTablePath& part : STROM_TRY(parts_of(table, session))) {
    std::vector<OffsetRange> ranges;
    if (failure.ok()) failure = list_ranges(part, session, ranges);
    const auto placement = STROM_TRY(session.ask(&Admin::placement, part, table.table_id));
    for (size_t i = 0; i < placement->leaders.size(); ++i) {
      all.push_back({part.partition.value_or(""), i, placement->leaders[i], placement->replicas[i],
                     i < ranges.size() ? std::optional(ranges[i]) : std::nullopt});
    }
  }
  return all;
}

// Strom servers also tell the offsets of the buckets that have a leader while others have none.
Result<std::vector<BucketLine>> known_bucket_lines(const model::TableInfo& table, Session& session) {
  const auto buckets = STROM_TRY(ask_status(session, [&](client::StatusClient& status, Deadline until) {
    return status.buckets({.table = table.path, .with_leader_status = true}, until);
  }));
  std::vector<BucketLine> all;
  for (const client::BucketStatus& bucket : buckets) {
    all.push_back({bucket.path.partition.value_or(""),
                   static_cast<size_t>(bucket.bucket.value),
                   bucket.leader,
                   {bucket.replicas, bucket.isr},
                   std::nullopt});
    const auto& leader = bucket.leader_status;
    if (leader && leader->log_start)
      all.back().offsets =
          OffsetRange{*leader->log_start, leader->last_stable.value_or(leader->high_watermark)};
  }
  return all;
}

Status print_bucket_json(const std::vector<BucketLine>& lines, bool partitioned) {
  Json json = Json::array();
  for (const BucketLine& line : lines) {
    Json bucket{{"bucket", line.bucket},
                {"begin", line.offsets ? Json(line.offsets->begin.value) : Json()},
                {"end", line.offsets ? Json(line.offsets->end.value) : Json()}};
    if (partitioned) bucket["partition"] = line.partition;
    bucket["leader"] = line.leader ? Json(line.leader->value) : Json();
    bucket["replicas"] = json_of(line.replicas.assigned);
    bucket["isr"] = json_of(line.replicas.isr);
    json.push_back(std::move(bucket));
  }
  return print_json(json);
}

Status print_bucket_table(const std::vector<BucketLine>& lines) {
  const auto list = [](const std::vector<model::ServerId>& servers) {
    return servers.empty() ? std::string("-") : fmt::format("{}", fmt::join(servers, ","));
  };
  TextTable buckets({"partition", "bucket", "begin", "end", "records", "leader", "replicas", "isr"});
  for (const BucketLine& line : lines) {
    const auto& offsets = line.offsets;
    buckets.add({line.partition, std::to_string(line.bucket),
                 offsets ? std::to_string(offsets->begin.value) : "-",
                 offsets ? std::to_string(offsets->end.value) : "-",
                 offsets ? std::to_string(offsets->end - offsets->begin) : "-",
                 line.leader ? std::to_string(line.leader->value) : "none", list(line.replicas.assigned),
                 list(line.replicas.isr)});
  }
  return write_out(stdout, buckets.take({false, true, true, true, true, true, false, false}));
}

}  // namespace

Status print_buckets(Output output, const model::TableInfo& table, Session& session) {
  const auto unhealthy = warn_of_unhealthy_buckets(table.path, session);
  const auto leaderless = std::ranges::count_if(unhealthy, [](const auto& bucket) { return !bucket.leader; });
  Status failure;
  std::vector<BucketLine> lines;
  if (leaderless == 0) {
    lines = STROM_TRY(bucket_lines(table, session, failure));
  } else {
    lines = STROM_TRY(known_bucket_lines(table, session));
    failure = make_error(
        ErrorCode::kLeaderNotAvailable,
        "{} of {} buckets of {} have no leader, so their offsets are unknown; see `strom cluster health`",
        leaderless, lines.size(), table.path);
  }
  STROM_TRY(output == Output::kJson ? print_bucket_json(lines, table.is_partitioned())
                                    : print_bucket_table(lines));
  return failure;
}

Status print_sizes(Output output, const model::TableInfo& table, Session& session) {
  Json json = Json::array();
  TextTable text({"partition", "bucket", "local bytes", "remote bytes"});
  for (const model::PhysicalTablePath& part : STROM_TRY(parts_of(table, session))) {
    const auto bytes = [&](client::LogTier tier) { return session.ask(&Admin::log_bytes, part, tier); };
    const auto local = STROM_TRY(bytes(client::LogTier::kLocal));
    const auto remote = STROM_TRY(bytes(client::LogTier::kRemote));
    for (size_t i = 0; i < local.size() && i < remote.size(); ++i) {
      json.push_back({{"bucket", i}, {"local_bytes", local[i]}, {"remote_bytes", remote[i]}});
      if (part.partition) json.back()["partition"] = *part.partition;
      text.add({part.partition.value_or(""), std::to_string(i), std::to_string(local[i]),
                std::to_string(remote[i])});
    }
  }
  return output == Output::kJson ? print_json(json) : write_out(stdout, text.take({false, true, true, true}));
}

}  // namespace strom::app

#include "ingest/table_mirror/state.h"

#include <nlohmann/json.hpp>

#include "auth/crypto.h"
#include "base/bytes.h"
#include "codec/compression.h"
#include "json/json.h"
#include "model/table_path.h"

namespace strom::ingest::table_mirror {

namespace {

constexpr int kTableStatesVersion = 1;
constexpr size_t kMaxPlainStatesBytes = 256 << 10;
constexpr size_t kMaxExpandedStatesBytes = 32 << 20;

json::Sorted partition_to_json(const PartitionState& partition) {
  json::Sorted buckets = json::Sorted::array();
  for (const BucketState& bucket : partition.buckets) {
    buckets.push_back(std::array<int64_t, 6>{bucket.next, bucket.seen, bucket.seen_time, bucket.consistent,
                                             bucket.loss_epoch, bucket.needs_copy ? 1 : 0});
  }
  return json::Sorted::array({partition.id, partition.positions, std::move(buckets)});
}

// Throws if a member is missing or has another type.
PartitionState partition_from_json(const json::Sorted& value) {
  PartitionState partition{value.at(0).get<int64_t>(), value.at(1).get<std::string>()};
  for (const json::Sorted& bucket : value.at(2)) {
    const auto numbers = bucket.get<std::array<int64_t, 6>>();
    partition.buckets.push_back(
        {numbers[0], numbers[1], numbers[2], numbers[3], static_cast<int32_t>(numbers[4]), numbers[5] != 0});
  }
  return partition;
}

json::Sorted table_to_json(const TableState& table) {
  json::Sorted value{{"target", table.target},
                     {"resync", table.resync},
                     {"source_id", table.source_id},
                     {"source_created", table.source_created},
                     {"target_id", table.target_id},
                     {"target_schema", table.target_schema},
                     {"source_schema", table.source_schema},
                     {"truncations", table.truncations},
                     {"properties", table.properties},
                     {"listed", table.listed},
                     {"copied", table.copied_rows},
                     {"estimated", table.estimated_rows},
                     {"broken", table.broken},
                     {"gaps", json::Sorted::array()},
                     {"partitions", json::Sorted::object()}};
  for (const model::ShardRange& gap : table.gaps)
    value["gaps"].push_back(json::Sorted::array({gap.shard, gap.from, gap.to}));
  if (table.deleted.rows > 0)
    value["deleted"] = json::Sorted::array({table.deleted.rows, table.deleted.time.value});
  if (const LakeProgress& lake = table.lake; lake.step != LakeProgress::Step::kNone) {
    value["lake"] = {{"done", lake.step == LakeProgress::Step::kDone},
                     {"snapshot", lake.snapshot},
                     {"rows", lake.rows},
                     {"part", lake.part},
                     {"position", lake.position},
                     {"offsets", lake.offsets}};
  }
  json::Sorted& partitions = value["partitions"];
  for (const auto& [name, partition] : table.partitions) partitions[name] = partition_to_json(partition);
  return value;
}

// Throws as partition_from_json() does.
TableState table_from_json(const json::Sorted& value) {
  TableState table;
  value.at("target").get_to(table.target);
  value.at("resync").get_to(table.resync);
  value.at("source_id").get_to(table.source_id);
  value.at("source_created").get_to(table.source_created);
  value.at("target_id").get_to(table.target_id);
  value.at("target_schema").get_to(table.target_schema);
  value.at("source_schema").get_to(table.source_schema);
  value.at("truncations").get_to(table.truncations);
  value.at("properties").get_to(table.properties);
  value.at("listed").get_to(table.listed);
  value.at("copied").get_to(table.copied_rows);
  value.at("estimated").get_to(table.estimated_rows);
  value.at("broken").get_to(table.broken);
  if (value.contains("deleted")) {
    const auto [rows, time] = value.at("deleted").get<std::array<int64_t, 2>>();
    table.deleted = {rows, model::Timestamp(time)};
  }
  if (value.contains("lake")) {
    const json::Sorted& lake = value.at("lake");
    table.lake.step = lake.at("done").get<bool>() ? LakeProgress::Step::kDone : LakeProgress::Step::kCopying;
    lake.at("snapshot").get_to(table.lake.snapshot);
    lake.at("rows").get_to(table.lake.rows);
    lake.at("part").get_to(table.lake.part);
    lake.at("position").get_to(table.lake.position);
    lake.at("offsets").get_to(table.lake.offsets);
  }
  for (const json::Sorted& gap : value.at("gaps"))
    table.gaps.push_back({gap.at(0).get<std::string>(), gap.at(1).get<int64_t>(), gap.at(2).get<int64_t>()});
  for (const auto& partition : value.at("partitions").items())
    table.partitions.emplace(partition.key(), partition_from_json(partition.value()));
  return table;
}

Result<TableStates> tables_from_json(json::Sorted value) {
  if (value.at("version") != kTableStatesVersion)
    return make_error(ErrorCode::kInvalidConfig, "the checkpoint is of a newer release; upgrade this server");
  if (value.contains("zstd")) {
    const std::optional<std::string> frame = auth::from_base64(value.at("zstd").get<std::string>());
    RawBuffer expanded;
    if (!frame || codec::decompress(codec::Format::kZstd, as_bytes(*frame), kMaxExpandedStatesBytes,
                                    expanded) != codec::Outcome::kOk)
      return make_error(ErrorCode::kInvalidConfig, "invalid compressed state in a checkpoint");
    value = json::parse_or_null(as_text(expanded));
  }
  TableStates states;
  for (const auto& table : value.at("tables").items()) {
    TableState state = table_from_json(table.value());
    if (!model::TablePath::parse(table.key()).ok() || !model::TablePath::parse(state.target).ok())
      return make_error(ErrorCode::kInvalidConfig, "invalid table name in a checkpoint");
    states.emplace(table.key(), std::move(state));
  }
  return states;
}

}  // namespace

std::string states_to_json(const TableStates& states) {
  json::Sorted value{{"version", kTableStatesVersion}, {"tables", json::Sorted::object()}};
  json::Sorted& tables = value["tables"];
  for (const auto& [name, table] : states) tables[name] = table_to_json(table);
  std::string text = json::print(value);
  // No reader would expand the longest texts. In this form, the coordinator refuses them as too large.
  if (text.size() <= kMaxPlainStatesBytes || text.size() > kMaxExpandedStatesBytes) return text;
  Buffer frame;
  codec::compress(codec::Format::kZstd, as_bytes(text), frame);
  return json::print(
      json::Sorted{{"version", kTableStatesVersion}, {"zstd", auth::to_base64(as_text(frame))}});
}

Result<TableStates> parse_states(std::string_view text) {
  if (text.empty()) return TableStates();
  try {
    return tables_from_json(json::parse_or_null(text));
  } catch (const json::Sorted::exception& failure) {
    return make_error(ErrorCode::kInvalidConfig, "invalid checkpoint of mirrored tables: {}", failure.what());
  }
}

}  // namespace strom::ingest::table_mirror

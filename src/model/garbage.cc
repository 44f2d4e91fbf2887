#include "model/garbage.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;
constexpr std::string_view kWhat = "garbage node";

struct Name {
  std::string operator()(const SnapshotGarbage& garbage) const {
    return fmt::format("{}{}", snapshot_garbage_prefix(garbage.bucket), garbage.id);
  }
  std::string operator()(const TableGarbage& garbage) const {
    return garbage.partition ? fmt::format("partition-{}", *garbage.partition)
                             : fmt::format("table-{}", garbage.table);
  }
  std::string operator()(const NumbersGarbage& garbage) const {
    return fmt::format("{}-{}", garbage.kind == NumbersKind::kLease ? "lease" : "producer", garbage.owner);
  }
};

struct Write {
  Json operator()(const SnapshotGarbage& garbage) const {
    Json json{{"version", 1}, {"kind", "snapshot"}, {"table_id", garbage.bucket.table.value}};
    if (garbage.bucket.partition) json["partition_id"] = garbage.bucket.partition->value;
    json["bucket_id"] = garbage.bucket.bucket.value;
    json["snapshot_id"] = garbage.id;
    json["metadata_path"] = garbage.metadata_path;
    if (garbage.not_before != kNoTimestamp) json["not_before"] = garbage.not_before.value;
    return json;
  }
  Json operator()(const TableGarbage& garbage) const {
    Json json{{"version", 1}, {"kind", "table"}, {"table_id", garbage.table.value}};
    if (garbage.partition) json["partition_id"] = garbage.partition->value;
    json["directories"] = garbage.directories;
    if (garbage.attempt.empty()) return json;
    json["attempt"] = garbage.attempt;
    json["not_before"] = garbage.not_before.value;
    json["first_partition_id"] = garbage.first_partition.value;
    return json;
  }
  Json operator()(const NumbersGarbage& garbage) const {
    const char* kind = garbage.kind == NumbersKind::kLease ? "lease" : "producer";
    return Json{{"version", 1}, {"kind", kind}, {"id", garbage.owner}};
  }
};

Result<std::optional<PartitionId>> partition_of(const JsonObject& object) {
  auto id = STROM_TRY(object.optional_int64("partition_id"));
  return id ? std::optional(PartitionId(*id)) : std::nullopt;
}

}  // namespace

std::string snapshot_garbage_prefix(const TableBucket& bucket) {
  const std::string partition = bucket.partition ? fmt::format("-p{}", *bucket.partition) : "";
  return fmt::format("snapshot-{}{}-b{}-", bucket.table, partition, bucket.bucket);
}

std::string garbage_name(const Garbage& garbage) { return std::visit(Name(), garbage); }
std::string garbage_to_json(const Garbage& garbage) { return dump_json(std::visit(Write(), garbage)); }

Result<Garbage> parse_garbage(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, kCode));
  const JsonObject object(json, kCode, kWhat);
  const std::string kind = STROM_TRY(object.text("kind"));
  const Timestamp not_before(STROM_TRY(object.optional_int64("not_before")).value_or(kNoTimestamp.value));
  if (kind == "snapshot") {
    const TableBucket bucket{TableId(STROM_TRY(object.int64("table_id"))), STROM_TRY(partition_of(object)),
                             BucketId(STROM_TRY(object.int32("bucket_id")))};
    return Garbage(SnapshotGarbage{bucket, STROM_TRY(object.int64("snapshot_id")),
                                   STROM_TRY(object.text("metadata_path")), not_before});
  }
  if (kind == "table") {
    TableGarbage table{TableId(STROM_TRY(object.int64("table_id"))), STROM_TRY(partition_of(object)),
                       STROM_TRY(object.texts("directories"))};
    table.attempt = STROM_TRY(object.optional_text("attempt")).value_or("");
    table.not_before = not_before;
    table.first_partition = PartitionId(STROM_TRY(object.optional_int64("first_partition_id")).value_or(0));
    return Garbage(std::move(table));
  }
  if (kind == "lease") return Garbage(NumbersGarbage{NumbersKind::kLease, STROM_TRY(object.text("id"))});
  if (kind == "producer")
    return Garbage(NumbersGarbage{NumbersKind::kProducer, STROM_TRY(object.text("id"))});
  return make_error(kCode, "{}: unknown kind '{}'", kWhat, kind);
}

}  // namespace strom::model

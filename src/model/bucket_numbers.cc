#include "model/bucket_numbers.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;
constexpr int64_t kNone = -1;
// Places in all lists of a file: more than all buckets that a table may have by default.
constexpr int64_t kMaxPlaces = 5'000'000;

// The members' names.
struct Names {
  std::string_view file;        // in the node
  std::string_view buckets;     // in the file
  std::string_view partitions;  // in the file
};
Names names_of(NumbersKind kind) {
  if (kind == NumbersKind::kLease) return {"lease_metadata_path", "bucket_snapshots", "partition_snapshots"};
  return {"offsets_path", "bucket_offsets", "partition_offsets"};
}

// Writes the list of one partition, or of a table without any, from `begin` up to `end`.
void print_list(std::string_view name, BucketNumbers::const_iterator begin, BucketNumbers::const_iterator end,
                std::string& text) {
  fmt::format_to(std::back_inserter(text), R"("{}":[)", name);
  int32_t place = 0;
  for (auto entry = begin; entry != end; ++entry, ++place) {
    for (; place < entry->first.bucket.value; ++place) text += place == 0 ? "-1" : ",-1";
    fmt::format_to(std::back_inserter(text), "{}{}", place == 0 ? "" : ",", entry->second);
  }
  text += "]";
}

Status read_list(const Json& list, TableBucket bucket, BucketNumbers& numbers) {
  if (!list.is_array()) return make_error(kCode, "expected an array of buckets");
  for (const Json& number : list) {
    if (!number.is_number_integer()) return make_error(kCode, "bucket {}: expected an integer", bucket);
    if (number.get<int64_t>() != kNone) numbers[bucket] = number.get<int64_t>();
    bucket.bucket = BucketId(bucket.bucket.value + 1);
  }
  return {};
}

}  // namespace

std::string NumbersNode::to_json(NumbersKind kind) const {
  Json tables = Json::array();
  for (const auto& [table, file] : files) {
    tables.push_back(Json{{"table_id", table.value}, {names_of(kind).file, file}});
  }
  return dump_json(Json{{"version", 1}, {"expiration_time", expires.value}, {"tables", std::move(tables)}});
}

Result<NumbersNode> NumbersNode::parse_json(NumbersKind kind, std::string_view text) {
  const std::string_view what = kind == NumbersKind::kLease ? "lease node" : "producer node";
  const Json json = STROM_TRY(parse_json_object(text, kCode));
  const JsonObject object(json, kCode, what);
  NumbersNode node{Timestamp(STROM_TRY(object.int64("expiration_time"))), {}};
  const Json& tables = *STROM_TRY(object.get("tables"));
  if (!tables.is_array()) return make_error(kCode, "{}: expected 'tables' to be an array", what);
  for (const Json& entry : tables) {
    const JsonObject table(entry, kCode, what);
    node.files[TableId(STROM_TRY(table.int64("table_id")))] = STROM_TRY(table.text(names_of(kind).file));
  }
  return node;
}

Result<std::string> numbers_to_json(NumbersKind kind, TableId table, const BucketNumbers& numbers) {
  const Names names = names_of(kind);
  std::string text = fmt::format(R"({{"version":1,"table_id":{})", table);
  int64_t places = 0;
  for (auto begin = numbers.begin(); begin != numbers.end();) {
    const std::optional<PartitionId> partition = begin->first.partition;
    auto end = begin;
    while (end != numbers.end() && end->first.partition == partition) ++end;
    const TableBucket& last = std::prev(end)->first;
    places += int64_t{last.bucket.value} + 1;
    if (begin->first.bucket.value < 0 || places > kMaxPlaces) {
      return make_error(kCode, "invalid bucket {}: expected a table's bucket IDs, starting at 0", last);
    }
    const bool first = begin == numbers.begin();
    if (!partition) {
      if (end != numbers.end()) {
        return make_error(kCode, "table {}: partitioned and unpartitioned buckets are mixed", table);
      }
      text += ",";
      print_list(names.buckets, begin, end, text);
      return text + "}";
    }
    text += first ? fmt::format(R"(,"{}":[{{)", names.partitions) : ",{";
    fmt::format_to(std::back_inserter(text), R"("partition_id":{},)", *partition);
    print_list(names.buckets, begin, end, text);
    text += "}";
    begin = end;
  }
  return text + (numbers.empty() ? "}" : "]}");
}

Result<BucketNumbers> parse_numbers(NumbersKind kind, std::string_view text) {
  const Names names = names_of(kind);
  const Json json = STROM_TRY(parse_json_object(text, kCode));
  const JsonObject object(json, kCode, "per-bucket values");
  const TableId table(STROM_TRY(object.int64("table_id")));
  BucketNumbers numbers;
  if (const Json* list = object.find(names.buckets)) {
    STROM_TRY(read_list(*list, {table, std::nullopt, BucketId(0)}, numbers));
  }
  const Json* partitions = object.find(names.partitions);
  if (partitions == nullptr) return numbers;
  if (!partitions->is_array()) return make_error(kCode, "expected '{}' to be an array", names.partitions);
  for (const Json& entry : *partitions) {
    const JsonObject partition(entry, kCode, "per-bucket values of a partition");
    const PartitionId id(STROM_TRY(partition.int64("partition_id")));
    STROM_TRY(read_list(*STROM_TRY(partition.get(names.buckets)), {table, id, BucketId(0)}, numbers));
  }
  return numbers;
}

}  // namespace strom::model

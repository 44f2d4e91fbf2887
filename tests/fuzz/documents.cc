#include "tests/fuzz/documents.h"

#include <fstream>
#include <iterator>

#include "base/options.h"
#include "base/quantity.h"
#include "model/assignment.h"
#include "model/auto_partition.h"
#include "model/bucket_numbers.h"
#include "model/cluster_marker.h"
#include "model/column_change_text.h"
#include "model/dropped_table.h"
#include "model/features.h"
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"
#include "model/lake_table_node.h"
#include "model/local_paths.h"
#include "model/rebalance.h"
#include "model/registration.h"
#include "model/remote_log.h"
#include "model/replacement.h"
#include "model/server_registration.h"
#include "model/table_options.h"
#include "model/type_text.h"
#include "replica/log_record.h"
#include "strom/migrate/server_logs.h"
#include "tests/golden/fixtures.h"

namespace strom::fuzz {

using namespace model;  // NOLINT: nearly every name here is one of its documents

namespace {

template <class Document>
void read_and_write(std::string_view json) {
  const auto document = Document::parse_json(json);
  if (!document.ok()) return;
  const std::string written = document->to_json();
  const auto again = Document::parse_json(written);
  STROM_CHECK(again.ok() && *again == *document && again->to_json() == written, "{} is written as {}{}", json,
              written, again.ok() ? "" : ", " + again.error().message);
}

// What leases and producers leave: the node, and the file of one table.
template <NumbersKind kKind>
void numbers_node(std::string_view json) {
  const auto node = NumbersNode::parse_json(kKind, json);
  if (!node.ok()) return;
  const auto again = NumbersNode::parse_json(kKind, node->to_json(kKind));
  STROM_CHECK(again.ok() && *again == *node, "{} is written as {}", json, node->to_json(kKind));
}
template <NumbersKind kKind>
void numbers_file(std::string_view json) {
  const auto numbers = parse_numbers(kKind, json);
  if (!numbers.ok() || numbers->empty()) return;
  const auto written = numbers_to_json(kKind, numbers->begin()->first.table, *numbers);
  if (!written.ok()) return;  // it names few, high buckets
  const auto again = parse_numbers(kKind, *written);
  STROM_CHECK(again.ok() && *again == *numbers, "{} is written as {}", json, *written);
}

constexpr const char* kRemoteLogManifest =
    R"({"version":1,"database":"d","table":"t","partition_name":"p","table_id":1,"partition_id":2,)"
    R"("bucket_id":0,"highest_copied_end_offset":40,"remote_log_segments":[)"
    R"({"segment_id":"b","start_offset":5,"end_offset":30,"max_timestamp":9,"size_in_bytes":900},)"
    R"({"segment_id":"a","start_offset":0,"end_offset":25,"logical_start_offset":2,"logical_end_offset":20,)"
    R"("max_timestamp":8,"size_in_bytes":700,"compacted":{"records":3,"oldest_tombstone":9}}]})";

// Whatever the file lists, each offset belongs to at most one segment.
void remote_log_manifest(std::string_view json) {
  read_and_write<RemoteLogManifest>(json);
  const auto manifest = RemoteLogManifest::parse_json(json);
  if (!manifest.ok()) return;
  for (const RemoteSegment& segment : manifest->segments) {
    STROM_CHECK(manifest->find(segment.logical_start) == &segment &&
                    manifest->find(segment.logical_end - 1) == &segment &&
                    manifest->contiguous_start(segment.logical_end) <= segment.logical_start,
                "segment {} overlaps another in {}", segment.id, json);
  }
}

// A version 1 node is only ever replaced, by a commit.
void lake_table_node(std::string_view json) {
  const auto node = LakeTableNode::parse_json(json);
  if (!node.ok()) return;
  read_and_write<LakeTableNode>(node->with({1, "file"}, -1, Timestamp(0)).to_json());
}

void lake_offsets_file(std::string_view json) {
  const auto file = LakeOffsetsFile::parse_json(json);
  const auto written = file.ok() ? file->to_json() : file.error();
  if (!written.ok()) return;
  const auto again = LakeOffsetsFile::parse_json(*written);
  STROM_CHECK(again.ok() && again->offsets == file->offsets, "{} is written as {}", json, *written);
}

void refill_cut(std::string_view json) {
  const auto cut = RefillCut::parse_json(TableId(7), json);
  if (!cut.ok()) return;
  const auto again = RefillCut::parse_json(TableId(7), cut->to_json());
  STROM_CHECK(again.ok() && *again == *cut, "{} is written as {}", json, cut->to_json());
}

struct Kind {
  void (*run)(std::string_view json);
  std::vector<std::string> seeds;
};

template <class Document>
Kind kind(std::vector<std::string> seeds) {
  return {read_and_write<Document>, std::move(seeds)};
}
template <class Document>
Kind golden_kind(const std::string& name) {
  return kind<Document>(golden::text_lines("json/" + name + ".txt"));
}

std::vector<std::string> numbers_seeds(NumbersKind kind) {
  const TableId table(7);
  return {numbers_to_json(kind, table, {{{table, std::nullopt, BucketId(1)}, 12}}).value(),
          numbers_to_json(kind, table, {{{table, PartitionId(2), BucketId(0)}, 12}}).value()};
}

const std::vector<Kind>& kinds() {
  const NumbersNode kNumbers{Timestamp(1000), {{TableId(7), "file:/r/7.json"}}};
  static const auto* const kKinds = new std::vector<Kind>{
      golden_kind<Schema>("schema"),
      golden_kind<TableDescriptor>("table_descriptor"),
      golden_kind<DatabaseDescriptor>("database_descriptor"),
      golden_kind<DatabaseRegistration>("node_database"),
      golden_kind<TableRegistration>("node_table"),
      golden_kind<TableAssignment>("node_table_assignment"),
      golden_kind<PartitionAssignment>("node_partition_assignment"),
      golden_kind<LeaderAndIsr>("node_leader_and_isr"),
      golden_kind<CoordinatorAddress>("node_coordinator"),
      golden_kind<TabletServerRegistration>("node_tablet_server"),
      kind<PartitionRegistration>({PartitionRegistration{TableId(1), PartitionId(2), "s3://b"}.to_json()}),
      kind<ServerTags>({ServerTags{{{ServerId(0), ServerTag::kTemporaryOffline}}}.to_json()}),
      kind<KnownServers>({KnownServers{{{ServerId(0), Incarnation(7)}}}.to_json()}),
      kind<DroppedTable>(
          {DroppedTable{.path = {"d", "t"}, .incarnations = {{ServerId(0), Incarnation(7)}}}.to_json()}),
      kind<Replacement>({Replacement{.path = {"d", "t"},
                                     .undoes = ReplacementId(1),
                                     .added = {"p"},
                                     .old_options = {{"a", "b"}},
                                     .new_options = {"c"},
                                     .incarnations = {{ServerId(0), Incarnation(7)}}}
                             .to_json()}),
      kind<Replacement>(
          {Replacement{.kind = Replacement::Kind::kOverwrite, .path = {"d", "t"}, .count = 1}.to_json()}),
      kind<Refill>({Refill{.count = 1, .scope = {{{{"p", "a"}}}}, .successor = TableId(2), .held_snapshot = 3}
                        .to_json()}),
      {refill_cut,
       {RefillCut{{{{TableId(7), PartitionId(2), BucketId(0)}, {Offset(1), Offset(9), Offset(4)}}}, 3}
            .to_json()}},
      kind<KeepingEpochs>({KeepingEpochs{CoordinatorEpoch(1), CoordinatorEpoch(4)}.to_json()}),
      kind<ClusterMarker>({ClusterMarker{"3f2a"}.to_json(), ClusterMarker{"3f2a"}.to_gated_json()}),
      kind<FeatureList>({FeatureList{supported_features()}.to_json()}),
      kind<Rebalance>({Rebalance{"r",
                                 RebalanceStatus::kRunning,
                                 {{{TableId(1), PartitionId(2), BucketId(0)},
                                   {ServerId(0), ServerId(1), {ServerId(0)}, {ServerId(1)}}}}}
                           .to_json()}),
      kind<replica::InventoryPage>({R"({"version":1,"logs":[[7,-1,0,20,15,0,1000,10,8192,5,1,0]]})"}),
      kind<DynamicConfig>({DynamicConfig{{{"a", "1"}, {"b", std::nullopt}}}.to_json()}),
      golden_kind<KvSnapshot>("node_kv_snapshot"),
      kind<KvSnapshotNode>({KvSnapshotNode{3, Offset(70), "file:/r/snap-3/_METADATA", 9, 4}.to_json()}),
      {numbers_node<NumbersKind::kLease>, {kNumbers.to_json(NumbersKind::kLease)}},
      {numbers_node<NumbersKind::kProducer>, {kNumbers.to_json(NumbersKind::kProducer)}},
      {numbers_file<NumbersKind::kLease>, numbers_seeds(NumbersKind::kLease)},
      {numbers_file<NumbersKind::kProducer>, numbers_seeds(NumbersKind::kProducer)},
      {remote_log_manifest, {kRemoteLogManifest}},
      kind<RemoteLogNode>({RemoteLogNode{"file:/r/log/d/t-1/0/metadata/a.manifest", Offset(70)}.to_json()}),
      {lake_table_node,
       {LakeTableNode{{{1, "a", "b"}, {2, "c"}}, {}, Timestamp(9)}.to_json(),
        R"({"version":1,"snapshot_id":3,"table_id":7,"buckets":[{"bucket_id":0,"log_end_offset":5}]})"}},
      {lake_offsets_file, numbers_seeds(NumbersKind::kProducer)},
      kind<app::migrate::ServerLogs>({app::migrate::ServerLogs{
          ServerId(1), {{{TableId(1), PartitionId(2), BucketId(0)}, {Offset(5), Offset(9), 77}}}}
                                          .to_json()}),
  };
  return *kKinds;
}

}  // namespace

void documents(ByteView input) {
  Choices choices(input);
  const Kind& chosen = kinds()[choices.below(kinds().size())];
  chosen.run(as_text(choices.rest()));
}

std::vector<Buffer> document_seeds() {
  std::vector<Buffer> seeds;
  for (size_t i = 0; i < kinds().size(); ++i) {
    for (const std::string& json : kinds()[i].seeds) seeds.push_back(seed({i}, json));
  }
  return seeds;
}

namespace {

void table_options(std::string_view text) {
  const auto settings = parse_option_lines(text, "fuzz");
  if (!settings.ok()) return;
  Properties properties;
  for (const OptionSetting& setting : *settings) properties.set(setting.key, setting.value);
  (void)TableOptions::parse(properties);
}

void server_options(std::string_view text) {
  const auto settings = parse_option_lines(text, "fuzz");
  if (settings.ok()) (void)Options::from_settings(*settings);
}

void quantities(std::string_view text) {
  if (const auto duration = parse_duration(text); duration.ok()) {
    const auto again = parse_duration(format_duration(*duration));
    STROM_CHECK(again.ok() && *again == *duration, "'{}' is written as '{}'", text,
                format_duration(*duration));
  }
  if (const auto size = parse_memory_size(text); size.ok()) {
    const auto again = parse_memory_size(format_memory_size(*size));
    STROM_CHECK(again.ok() && *again == *size, "'{}' is written as '{}'", text, format_memory_size(*size));
  }
}

void column_types(std::string_view text) {
  (void)parse_column(text);
  (void)parse_add_column(text);
  (void)parse_modify_column(text);
  const auto type = parse_type(text);
  if (!type.ok()) return;
  const auto again = parse_type(type->to_string());
  STROM_CHECK(again.ok() && *again == *type, "{} is written as {}", text, type->to_string());
}

constexpr void (*kSettings[])(std::string_view) = {server_options, table_options, quantities, column_types};

}  // namespace

void settings(ByteView input) {
  Choices choices(input);
  kSettings[choices.below(std::size(kSettings))](as_text(choices.rest()));
}

std::vector<Buffer> setting_seeds() {
  std::vector<Buffer> seeds{seed({2}, "10 min"), seed({2}, "1500b"), seed({2}, "7d")};
  std::string all;
  for (const OptionRow& row : option_rows()) {
    const std::string line = fmt::format("{}: {}\n", row.key, row.default_text);
    seeds.push_back(seed({0}, line));
    all += line;
  }
  seeds.push_back(seed({0}, all));
  for (const std::string_view key : known_table_options()) {
    for (const char* value : {"true", "3", "7 d", "arrow", "DAY", "yyyy"})
      seeds.push_back(seed({1}, fmt::format("{}: {}\n", key, value)));
  }
  for (const std::string& json : golden::text_lines("json/schema.txt")) {
    const auto schema = Schema::parse_json(json);
    for (const Column& column : schema->columns()) seeds.push_back(seed({3}, column.type.to_string()));
    seeds.push_back(seed({3}, schema->row_type().to_string()));
  }
  return seeds;
}

namespace {

void time_format(Choices choices) {
  AutoPartitionOptions options{.enabled = true};
  options.unit = static_cast<AutoPartitionUnit>(choices.below(5));
  const Timestamp now(static_cast<int64_t>(choices.byte()) << 33 | choices.byte());
  const std::string_view format = as_text(choices.rest());
  if (!validate_time_format(format, options.unit).ok()) return;
  options.time_format = format;
  for (const int32_t offset : {-1, 0, 300}) {
    const std::string value = auto_partition_value(options, TimeZone(), now, offset);
    STROM_CHECK(!invalid_name_reason(value) && is_partition_time(options, value),
                "'{}' makes '{}' at {}, which is no partition", format, value, now);
  }
}

void zone_file(Choices choices) {
  const auto zone = TimeZone::parse_tzif(choices.rest(), "fuzz");
  if (!zone.ok()) return;
  constexpr int64_t kLast = INT64_MAX / 1000;  // instants are milliseconds
  for (const int64_t seconds : {-kLast, int64_t{-1}, int64_t{1'800'000'000}, int64_t{1} << 40, kLast})
    (void)zone->offset_at(seconds);
}

void bucket_directory(Choices choices) {
  const std::string_view path = as_text(choices.rest());
  const auto bucket = local_paths::parse_bucket_dir(path);
  if (!bucket || bucket->is_kv) return;
  const auto again = local_paths::parse_bucket_dir(local_paths::log_dir(bucket->path, bucket->bucket));
  STROM_CHECK(again == bucket, "'{}' is another directory when it is written", path);
}

constexpr void (*kPartitionTimes[])(Choices) = {time_format, zone_file, bucket_directory};

std::string content_of(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace

void partition_times(ByteView input) {
  Choices choices(input);
  const size_t chosen = choices.below(std::size(kPartitionTimes));
  kPartitionTimes[chosen](choices);
}

std::vector<Buffer> partition_time_seeds() {
  std::vector<Buffer> seeds{seed({0, 3, 200, 0}, "yyyyMMdd"),     seed({0, 4, 200, 0}, "yyyy-MM-dd'T'HH"),
                            seed({0, 1, 200, 0}, "uuuu'Q'q"),     seed({2}, "db/t-12/log-0"),
                            seed({2}, "db/t-1/2024$us-p3/log-7"), seed({2}, "db/t-1-2/kv-0")};
  // With rules by a table, by a rule text, and by both.
  for (const char* zone : {"UTC", "Europe/Berlin", "Asia/Shanghai"}) {
    const std::string file = content_of(std::string("/usr/share/zoneinfo/") + zone);
    if (!file.empty()) seeds.push_back(seed({1}, file));
  }
  return seeds;
}

}  // namespace strom::fuzz

#include "iceberg/metadata.h"

#include <algorithm>

namespace strom::iceberg {
namespace {

// Leaves room to add to sequence numbers and IDs.
constexpr int64_t kMaxSequence = int64_t{1} << 62;
constexpr json::Range kAssignedIds{.max = 1 << 30};

const Json& entry_with_id(const Object& in, const char* array, const char* id_name, int32_t id) {
  for (const Json& entry : in.array(array)) {
    if (Object(entry).int32(id_name) == id) return entry;
  }
  throw_malformed(array, fmt::format("an entry with {} {}", id_name, id));
}

// In format version 3, a transform can have several sources. The result is then -1.
int32_t source_id_of(const Object& field) {
  if (field.has("source-id") || !field.has("source-ids")) return field.int32("source-id");
  return field.array("source-ids").size() == 1 ? field.int32s("source-ids")[0] : -1;
}

void read_sort_orders(const Object& in, Metadata& metadata) {
  metadata.sort_order_id = in.optional_int32("default-sort-order-id").value_or(0);
  for (const Object& order : in.objects("sort-orders")) {
    std::vector<SortField> fields;
    for (const Object& field : order.objects("fields")) {
      fields.push_back({source_id_of(field), field.text("transform"), field.text("direction") == "desc",
                        field.text("null-order") == "nulls-last"});
    }
    metadata.sort_orders.try_emplace(order.int32("order-id", kAssignedIds), std::move(fields));
  }
}

void read_specs(const Object& in, Metadata& metadata) {
  metadata.last_partition_id =
      in.optional_int32("last-partition-id", kAssignedIds).value_or(kFirstPartitionFieldId - 1);
  for (const Object& spec : in.objects("partition-specs")) {
    std::vector<PartitionField> fields;
    for (const Object& field : spec.objects("fields")) {
      fields.push_back({source_id_of(field), field.int32("field-id", kAssignedIds), field.text("name"),
                        field.text("transform")});
      metadata.last_partition_id = std::max(metadata.last_partition_id, fields.back().field_id);
    }
    metadata.specs.try_emplace(spec.int32("spec-id", kAssignedIds), std::move(fields));
  }
  if (!metadata.specs.contains(metadata.spec_id))
    throw_malformed("partition-specs", fmt::format("an entry with spec-id {}", metadata.spec_id));
  metadata.spec = metadata.specs.at(metadata.spec_id);
}

void read_snapshots(const Object& in, Metadata& metadata) {
  for (const Object& entry : in.objects("snapshots")) {
    Snapshot snapshot{.id = entry.int64("snapshot-id"),
                      .parent = entry.optional_int64("parent-snapshot-id"),
                      .sequence = entry.optional_int64("sequence-number").value_or(0),
                      .timestamp_ms = entry.int64("timestamp-ms"),
                      .manifest_list = entry.text("manifest-list"),
                      .summary = entry.strings("summary"),
                      .schema_id = entry.optional_int32("schema-id")};
    const int64_t id = snapshot.id;
    if (!metadata.snapshots.emplace(id, std::move(snapshot)).second)
      throw_malformed("snapshots", "distinct snapshot IDs");
  }
}

void read_refs(const Object& in, Metadata& metadata) {
  for (const auto& [name, ref] : in.entries("refs")) {
    const Object entry(ref);
    metadata.refs[name] = {.snapshot = entry.int64("snapshot-id"),
                           .is_branch = entry.text("type") == "branch",
                           .min_snapshots = entry.optional_int64("min-snapshots-to-keep"),
                           .max_snapshot_age_ms = entry.optional_int64("max-snapshot-age-ms"),
                           .max_ref_age_ms = entry.optional_int64("max-ref-age-ms")};
  }
  const int64_t current = in.optional_int64("current-snapshot-id").value_or(-1);
  if (current != -1) metadata.refs.try_emplace(kMainBranch, Ref{.snapshot = current});
  for (const auto& [name, ref] : metadata.refs) {
    if (!metadata.snapshots.contains(ref.snapshot)) throw_malformed(name, "the ID of a listed snapshot");
  }
}

Metadata metadata_from_json(const Object& in) {
  Metadata metadata{
      .uuid = in.text("table-uuid"),
      .location = in.text("location"),
      .last_sequence = in.int64("last-sequence-number", {.max = kMaxSequence}),
      .last_updated_ms = in.int64("last-updated-ms"),
      .last_column_id = in.int32("last-column-id", kAssignedIds),
      .schema = schema_from_json(entry_with_id(in, "schemas", "schema-id", in.int32("current-schema-id"))),
      .spec_id = in.int32("default-spec-id"),
      .properties = in.strings("properties")};
  while (metadata.location.ends_with('/')) metadata.location.pop_back();
  for (const Object& schema : in.objects("schemas"))
    metadata.last_schema_id = std::max(metadata.last_schema_id, schema.int32("schema-id", kAssignedIds));
  metadata.next_row_id = in.optional_int64("next-row-id", {0, kMaxSequence}).value_or(0);
  read_specs(in, metadata);
  read_sort_orders(in, metadata);
  read_snapshots(in, metadata);
  read_refs(in, metadata);
  return metadata;
}

}  // namespace

bool Snapshot::is_tiering() const {
  const auto user = summary.find(kCommitUser);
  return user != summary.end() && user->second == lake::kTieringUser &&
         summary.contains(lake::kOffsetsProperty);
}

lake::TieringSnapshot Snapshot::tiering() const {
  const auto stamp = summary.find(lake::kOwnerProperty);
  return {id, summary.at(lake::kOffsetsProperty), stamp == summary.end() ? "" : stamp->second};
}

const Snapshot* Metadata::snapshot(std::optional<int64_t> id) const {
  const auto found = id ? snapshots.find(*id) : snapshots.end();
  return found == snapshots.end() ? nullptr : &found->second;
}

const Snapshot* Metadata::current() const {
  const auto main = refs.find(kMainBranch);
  return main == refs.end() ? nullptr : snapshot(main->second.snapshot);
}

const Snapshot* Metadata::newest_tiering_snapshot() const {
  const Snapshot* next = current();
  for (size_t left = snapshots.size(); next != nullptr && left > 0; --left) {  // corrupt parents may loop
    if (next->is_tiering()) return next;
    next = snapshot(next->parent);
  }
  return nullptr;
}

std::string Metadata::owner() const {
  const auto found = properties.find(lake::kOwnerProperty);
  return found == properties.end() ? "" : found->second;
}

Result<Metadata> parse_metadata(Json document) {
  constexpr std::string_view kWhat = "Iceberg table metadata";
  const Object in(document);
  const int32_t version = STROM_TRY(guarded(kWhat, [&] { return in.int32("format-version"); }));
  if (version != 2 && version != 3) {
    return make_error(ErrorCode::kInvalidTable, "Iceberg format version {} is not supported; expected 2 or 3",
                      version);
  }
  Metadata metadata = STROM_TRY(guarded(kWhat, [&] { return metadata_from_json(in); }));
  metadata.format_version = version;
  metadata.document = std::move(document);
  return metadata;
}

Json spec_to_json(const std::vector<PartitionField>& spec) {
  Json fields = Json::array();
  for (const PartitionField& field : spec) {
    fields.push_back({{"name", field.name},
                      {"transform", field.transform},
                      {"source-id", field.source_id},
                      {"field-id", field.field_id}});
  }
  return fields;
}

Json sort_order_to_json(int32_t id, const std::vector<SortField>& order) {
  Json fields = Json::array();
  for (const SortField& field : order) {
    fields.push_back({{"transform", field.transform},
                      {"source-id", field.source_id},
                      {"direction", field.descending ? "desc" : "asc"},
                      {"null-order", field.nulls_last ? "nulls-last" : "nulls-first"}});
  }
  return {{"order-id", id}, {"fields", std::move(fields)}};
}

}  // namespace strom::iceberg

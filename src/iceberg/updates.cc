#include "iceberg/updates.h"

#include <algorithm>

#include "lake/column_map.h"

namespace strom::iceberg {
namespace {

constexpr size_t kMaxYoungVersions = 1000;

Json snapshot_to_json(const Snapshot& snapshot, int32_t schema_id) {
  Json json = {{"snapshot-id", snapshot.id},
               {"sequence-number", snapshot.sequence},
               {"timestamp-ms", snapshot.timestamp_ms},
               {"manifest-list", snapshot.manifest_list},
               {"summary", snapshot.summary},
               {"schema-id", schema_id}};
  if (snapshot.parent) json["parent-snapshot-id"] = *snapshot.parent;
  if (snapshot.first_row_id) {
    json["first-row-id"] = *snapshot.first_row_id;
    json["added-rows"] = snapshot.assigned_rows;
  }
  return json;
}

// Returns the ID of an equal partition spec or sort order, or else an unused one above 0.
template <class Fields>
int32_t id_among(const std::map<int32_t, Fields>& known, const Fields& wanted) {
  int32_t last = 0;
  for (const auto& [id, fields] : known) {
    if (fields == wanted) return id;
    last = std::max(last, id);
  }
  return last + 1;
}

int32_t id_of_sort_order(const Metadata& base, const std::vector<SortField>& order) {
  return order.empty() ? 0 : id_among(base.sort_orders, order);
}

// The ID -1 stands for what the request has just added.
void request_layout(const Metadata& base, const Updates& updates, Json& list) {
  if (updates.format_version)
    list.push_back({{"action", "upgrade-format-version"}, {"format-version", *updates.format_version}});
  if (updates.spec) {
    const int32_t id = id_among(base.specs, *updates.spec);
    const bool is_new = !base.specs.contains(id);
    if (is_new)
      list.push_back(
          {{"action", "add-spec"}, {"spec", {{"spec-id", id}, {"fields", spec_to_json(*updates.spec)}}}});
    list.push_back({{"action", "set-default-spec"}, {"spec-id", is_new ? -1 : id}});
  }
  if (updates.sort_order) {
    const int32_t id = id_of_sort_order(base, *updates.sort_order);
    const bool is_new = !base.sort_orders.contains(id);
    if (is_new)
      list.push_back(
          {{"action", "add-sort-order"}, {"sort-order", sort_order_to_json(id, *updates.sort_order)}});
    list.push_back({{"action", "set-default-sort-order"}, {"sort-order-id", is_new ? -1 : id}});
  }
}

void apply_layout(const Metadata& base, const Updates& updates, Json& document) {
  if (updates.spec) {
    const int32_t id = id_among(base.specs, *updates.spec);
    if (!base.specs.contains(id))
      document["partition-specs"].push_back({{"spec-id", id}, {"fields", spec_to_json(*updates.spec)}});
    int32_t last_id = base.last_partition_id;
    for (const PartitionField& field : *updates.spec) last_id = std::max(last_id, field.field_id);
    document["default-spec-id"] = id;
    document["last-partition-id"] = last_id;
  }
  if (updates.sort_order) {
    const int32_t id = id_of_sort_order(base, *updates.sort_order);
    if (!base.sort_orders.contains(id))
      document["sort-orders"].push_back(sort_order_to_json(id, *updates.sort_order));
    document["default-sort-order-id"] = id;
  }
  const int32_t version = updates.format_version.value_or(base.format_version);
  if (version < 3) return;
  document["format-version"] = version;
  document["next-row-id"] = base.next_row_id + (updates.snapshot ? updates.snapshot->assigned_rows : 0);
  if (Object(document).optional_int64("current-snapshot-id") == -1) document.erase("current-snapshot-id");
}

// The refs that the updates set. The main branch keeps its retention settings.
std::map<std::string, Json> changed_refs(const Metadata& base, const Updates& updates) {
  std::map<std::string, Json> refs;
  for (const auto& [name, id] : updates.set_tags)
    refs[name] = {{"snapshot-id", id}, {"type", "tag"}, {"max-ref-age-ms", updates.tag_age_ms}};
  const std::optional<int64_t> head = updates.snapshot ? updates.snapshot->id : updates.reset_main;
  if (!head) return refs;
  Json& main = refs[kMainBranch] = {{"snapshot-id", *head}, {"type", "branch"}};
  if (const auto before = base.refs.find(kMainBranch); before != base.refs.end()) {
    const Ref& ref = before->second;
    if (ref.min_snapshots) main["min-snapshots-to-keep"] = *ref.min_snapshots;
    if (ref.max_snapshot_age_ms) main["max-snapshot-age-ms"] = *ref.max_snapshot_age_ms;
    if (ref.max_ref_age_ms) main["max-ref-age-ms"] = *ref.max_ref_age_ms;
  }
  return refs;
}

Json requirements_of(const Metadata& base, const Updates& updates) {
  Json requirements = Json::array();
  requirements.push_back({{"type", "assert-table-uuid"}, {"uuid", base.uuid}});
  if (updates.schema || updates.snapshot || updates.spec || updates.sort_order ||
      updates.set_properties.contains(lake::kColumnMapProperty)) {
    requirements.push_back({{"type", "assert-current-schema-id"}, {"current-schema-id", base.schema.id}});
    requirements.push_back({{"type", "assert-default-spec-id"}, {"default-spec-id", base.spec_id}});
  }
  if (updates.schema) {
    requirements.push_back(
        {{"type", "assert-last-assigned-field-id"}, {"last-assigned-field-id", base.last_column_id}});
  }
  if (updates.spec) {
    requirements.push_back({{"type", "assert-last-assigned-partition-id"},
                            {"last-assigned-partition-id", base.last_partition_id}});
  }
  if (updates.sort_order) {
    requirements.push_back(
        {{"type", "assert-default-sort-order-id"}, {"default-sort-order-id", base.sort_order_id}});
  }
  std::set<std::string> refs(updates.remove_refs.begin(), updates.remove_refs.end());
  for (const auto& [name, ref] : changed_refs(base, updates)) refs.insert(name);
  if (!updates.remove_snapshots.empty()) {
    for (const auto& [name, ref] : base.refs) refs.insert(name);
  }
  for (const std::string& name : refs) {
    const auto ref = base.refs.find(name);
    requirements.push_back({{"type", "assert-ref-snapshot-id"},
                            {"ref", name},
                            {"snapshot-id", ref == base.refs.end() ? Json() : Json(ref->second.snapshot)}});
  }
  return requirements;
}

// `files` is the metadata log, whose last entry is being replaced now.
void trim_metadata_log(Json::array_t& files, const MetadataLogOptions& log, int64_t now_ms) {
  size_t first = 0;
  for (; files.size() - first > log.max_entries; ++first) {
    const int64_t replaced_ms =
        first + 1 < files.size() ? Object(files[first + 1]).int64("timestamp-ms") : now_ms;
    const bool young = log.min_age_ms > 0 && replaced_ms > now_ms - log.min_age_ms;
    if (young && files.size() - first <= kMaxYoungVersions) break;
  }
  files.erase(files.begin(), files.begin() + static_cast<ptrdiff_t>(first));
}

Json next_document(const Metadata& base, const Updates& updates, const MetadataLogOptions& log) {
  Json document = base.document;
  int64_t now_ms = std::max(log.now_ms, base.last_updated_ms);
  if (updates.schema) {
    if (updates.schema->id > base.last_schema_id)
      document["schemas"].push_back(schema_to_json(*updates.schema));
    document["current-schema-id"] = updates.schema->id;
    document["last-column-id"] = updates.last_column_id;
  }
  StringMap properties = base.properties;
  for (const auto& [key, value] : updates.set_properties) properties[key] = value;
  for (const std::string& key : updates.remove_properties) properties.erase(key);
  document["properties"] = properties;
  if (const auto& snapshot = updates.snapshot) {
    now_ms = std::max(now_ms, snapshot->timestamp_ms);
    document["snapshots"].push_back(snapshot_to_json(*snapshot, base.schema.id));
    document["snapshot-log"].push_back(
        {{"timestamp-ms", snapshot->timestamp_ms}, {"snapshot-id", snapshot->id}});
    document["current-snapshot-id"] = snapshot->id;
    document["last-sequence-number"] = snapshot->sequence;
  }
  for (auto& [name, ref] : changed_refs(base, updates)) document["refs"][name] = std::move(ref);
  for (const std::string& name : updates.remove_refs) {
    document["refs"].erase(name);
    if (name == kMainBranch) document["current-snapshot-id"] = -1;
  }
  if (!updates.remove_snapshots.empty()) remove_snapshots(document, updates.remove_snapshots);
  if (updates.reset_main) {
    document["current-snapshot-id"] = *updates.reset_main;
    document["snapshot-log"].push_back({{"timestamp-ms", now_ms}, {"snapshot-id", *updates.reset_main}});
  }
  apply_layout(base, updates, document);

  document["metadata-log"].push_back(
      {{"timestamp-ms", base.last_updated_ms}, {"metadata-file", log.base_file}});
  trim_metadata_log(document["metadata-log"].get_ref<Json::array_t&>(), log, now_ms);
  document["last-updated-ms"] = now_ms;
  return document;
}

}  // namespace

bool Updates::empty() const {
  return !schema && set_properties.empty() && remove_properties.empty() && !snapshot && !reset_main &&
         set_tags.empty() && remove_refs.empty() && remove_snapshots.empty() && !format_version && !spec &&
         !sort_order;
}

void remove_snapshots(Json& document, const std::set<int64_t>& ids) {
  const auto is_removed = [&](const Json& entry) { return ids.contains(Object(entry).int64("snapshot-id")); };
  for (const char* list : {"snapshots", "statistics", "partition-statistics"}) {
    if (Object(document).has(list)) std::erase_if(document[list].get_ref<Json::array_t&>(), is_removed);
  }
  if (!Object(document).has("snapshot-log")) return;
  // With a gap in the log, time travel would return a snapshot that was not current at that time.
  auto& log = document["snapshot-log"].get_ref<Json::array_t&>();
  log.erase(log.begin(), std::find_if(log.rbegin(), log.rend(), is_removed).base());
}

Json commit_request(const Metadata& base, const Updates& updates) {
  Json list = Json::array();
  if (updates.schema && updates.schema->id <= base.last_schema_id) {
    list.push_back({{"action", "set-current-schema"}, {"schema-id", updates.schema->id}});
  } else if (updates.schema) {
    list.push_back({{"action", "add-schema"},
                    {"schema", schema_to_json(*updates.schema)},
                    {"last-column-id", updates.last_column_id}});
    list.push_back({{"action", "set-current-schema"}, {"schema-id", -1}});  // the one just added
  }
  request_layout(base, updates, list);
  if (!updates.set_properties.empty())
    list.push_back({{"action", "set-properties"}, {"updates", updates.set_properties}});
  if (!updates.remove_properties.empty())
    list.push_back({{"action", "remove-properties"}, {"removals", updates.remove_properties}});
  if (updates.snapshot)
    list.push_back(
        {{"action", "add-snapshot"}, {"snapshot", snapshot_to_json(*updates.snapshot, base.schema.id)}});
  for (auto& [name, ref] : changed_refs(base, updates)) {
    ref["action"] = "set-snapshot-ref";
    ref["ref-name"] = name;
    list.push_back(std::move(ref));
  }
  for (const std::string& name : updates.remove_refs)
    list.push_back({{"action", "remove-snapshot-ref"}, {"ref-name", name}});
  // Catalogs built on Iceberg before 1.9 accept only one ID per update.
  for (const int64_t id : updates.remove_snapshots)
    list.push_back({{"action", "remove-snapshots"}, {"snapshot-ids", Json::array({id})}});
  return {{"requirements", requirements_of(base, updates)}, {"updates", std::move(list)}};
}

Result<Json> apply_updates(const Metadata& base, const Updates& updates, const MetadataLogOptions& log) {
  return guarded("Iceberg table metadata", [&] { return next_document(base, updates, log); });
}

}  // namespace strom::iceberg

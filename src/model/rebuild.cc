#include "model/rebuild.h"

#include "base/parse_integer.h"

namespace strom::model {

std::string origin_of(TableId table, const Properties& custom_properties) {
  const std::string* first = custom_properties.find(kRebuiltFromKey);
  return first != nullptr ? *first : std::to_string(table.value);
}

std::string rebuild_pipeline_name(TableId table) { return fmt::format("rebuild_{}", table); }

Pipeline rebuild_pipeline(const TableInfo& table, ReplacementId id, std::optional<int32_t> buckets,
                          Properties options) {
  Pipeline pipeline{.name = rebuild_pipeline_name(table.table_id),
                    .include = {table.path.to_string()},
                    .table_properties = std::move(options),
                    .buckets = buckets};
  pipeline.settings.set(pipeline_setting::kMode, kMirrorMode);
  pipeline.settings.set(pipeline_setting::kRebuild, std::to_string(id.value));
  return pipeline;
}

std::optional<ReplacementId> rebuild_of(const Pipeline& pipeline) {
  const auto id = parse_integer<int64_t>(pipeline.setting(pipeline_setting::kRebuild));
  return id ? std::optional(ReplacementId(*id)) : std::nullopt;
}

TablePath rebuilt_path(const Pipeline& pipeline) { return TablePath::parse(pipeline.include.at(0)).value(); }

}  // namespace strom::model

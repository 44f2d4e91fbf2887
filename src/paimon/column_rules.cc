#include "paimon/column_rules.h"

#include "paimon/file_layout.h"
#include "paimon/lake_fields.h"

namespace strom::paimon {
namespace {

// Paimon casts between other types by rules that differ from Arrow's.
bool is_same_or_wider(const lake::LakeField& from, const lake::LakeField& to, lake::Widens widens) {
  if (from.type != to.type) return widens(from.type, to.type);
  for (size_t i = 0; i < from.children.size(); ++i) {
    const lake::LakeField* child = from.type == lake::kStructType
                                       ? lake::find_field(to.children, from.children[i].id)
                                   : i < to.children.size() ? &to.children[i]
                                                            : nullptr;
    if (child != nullptr && !is_same_or_wider(from.children[i], *child, widens)) return false;
  }
  return true;
}

}  // namespace

columnar::ColumnRules column_rules(const TableSchema& written) {
  lake::NameMapping mapping = {{kSequenceFieldId, {kSequenceColumn}}, {kKindFieldId, {kKindColumn}}};
  for (const Field& field : written.fields) {
    const bool is_flat = field.type && !field.type->is_nested();
    mapping.push_back(is_flat ? lake::MappedName{field.id, {field.name}}
                              : lake::mapped_name_of(to_lake_field(field)));
  }
  for (const std::string& key : written.primary_keys)
    mapping.push_back({kKeyIdBase + written.find(key)->id, {kKeyPrefix + key}});
  return {.identity = columnar::ColumnRules::Identity::kMapping,
          .mapping = std::make_shared<const lake::NameMapping>(std::move(mapping))};
}

columnar::ColumnRules rewrite_rules(const TableSchema& written, const TableSchema& current) {
  columnar::ColumnRules rules = column_rules(written);
  rules.rewriting = true;
  const lake::LakeColumns before = lake_columns(written);
  for (const Field& field : current.fields) {
    const lake::LakeField* stored = before.find(field.id);
    if (!field.type || (stored != nullptr && !is_same_or_wider(*stored, to_lake_field(field), before.widens)))
      rules.uncopyable.insert(field.id);
  }
  return rules;
}

}  // namespace strom::paimon

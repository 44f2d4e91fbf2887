#include "ingest/database/column_links.h"

#include "ingest/database/conversion.h"
#include "ingest/exclusions.h"
#include "ingest/names.h"
#include "model/names.h"
#include "model/schema_mapping.h"

namespace strom::ingest::database {

namespace {

// This comment marks a column that has never had a value.
constexpr std::string_view kErasedComment = "excluded from ingest";

const model::Column* linked_column(const ColumnLink& link, const model::Schema& schema) {
  const auto found = std::ranges::find(schema.columns(), link.column, &model::Column::id);
  return found == schema.columns().end() ? nullptr : &*found;
}

const std::string& linked_name(const ColumnLink& link, const model::Schema& schema) {
  const model::Column* column = link.name.empty() ? linked_column(link, schema) : nullptr;
  return column == nullptr ? link.name : column->name;
}

std::optional<size_t> index_in(const SourceTable& table, const std::string& name) {
  const auto found = std::ranges::find(table.columns, name, &SourceColumn::name);
  if (found == table.columns.end()) return std::nullopt;
  return found - table.columns.begin();
}

std::string aside_name(const std::string& name, const model::Schema& schema,
                       const std::vector<std::string>& wanted) {
  for (int number = 1;; ++number) {
    std::string aside = fmt::format("{}{}{}", name, kAsideSuffix, number > 1 ? std::to_string(number) : "");
    if (schema.find(aside) == nullptr && !model::contains(wanted, aside)) return aside;
  }
}

bool can_take(const model::Column& column, const model::DataType& type, AlterOptions options) {
  return column.type.nullable && (model::same_value_type(column.type, type) ||
                                  (options.widens && model::is_widening(column.type, type)));
}

bool can_pin(const model::DataType& source, const model::DataType& target) {
  using enum model::TypeRoot;
  if (!target.nullable || model::same_value_type(source, target)) return false;
  return holds_all(source, target) ||
         (source.root == kString && (target.root == kDecimal || target.root == kDouble));
}

// Unlinks a column outside the key whose type no longer suits, and then says why.
std::string check_linked_type(ColumnLink& link, const model::Column& present, const SourceTable& table,
                              size_t column, const model::PipelineRules& rules, AlterOptions options) {
  const model::RuleTable name = in_rules(table.name);
  const bool has_rule = rules.column_type(name, link.name).has_value();
  const bool had_rule = !link.former.empty() && rules.column_type(name, link.former) == present.type;
  link.pinned = (link.pinned || had_rule) && !has_rule && can_pin(table.columns[column].type, present.type);
  const model::DataType wanted = wanted_type(table, column, rules);
  if (link.pinned || can_take(present, wanted, options)) return "";
  link.column = model::kNoFieldId;
  return fmt::format("column '{}' changed from {} to {} {}", link.name, present.type, wanted,
                     has_rule ? "by --column-type" : "in the source");
}

// A request may name a column only once, so a name is vacated in one step and taken in the next.
model::ColumnChanges next_renames(const std::vector<ColumnLink>& links, const std::vector<std::string>& names,
                                  const model::Schema& schema, AlterOptions options) {
  model::ColumnChanges changes;
  const model::Column* blocked = nullptr;
  for (const model::Column& column : schema.columns()) {
    const auto link = std::ranges::find(links, column.id, &ColumnLink::column);
    const auto collides = [&](const std::string& name) { return equal_ignoring_case(name, column.name); };
    if (link != links.end()) {
      const std::string& name = names[static_cast<size_t>(link - links.begin())];
      if (name == column.name) continue;
      blocked = &column;
      if (schema.find(name) == nullptr) changes.rename.push_back({column.name, name});
    } else if (options.drops_leftovers) {
      changes.drop.push_back(column.name);
    } else if (std::ranges::any_of(names, collides)) {
      changes.rename.push_back({column.name, aside_name(column.name, schema, names)});
    }
  }
  if (changes.empty() && blocked != nullptr)
    changes.rename.push_back({blocked->name, aside_name(blocked->name, schema, names)});
  return changes;
}

}  // namespace

bool may_change_layout(const model::TableInfo& target) {
  return !target.custom_properties.contains(model::kLayoutChangesKey) ||
         model::allows_layout_changes(target.custom_properties);
}

bool same_columns(const SourceTable& a, const SourceTable& b) {
  return std::ranges::equal(a.columns, b.columns, [](const SourceColumn& x, const SourceColumn& y) {
    return x.name == y.name && x.type == y.type;
  });
}

bool ColumnLinks::bind(const model::TableInfo& target, bool unused) {
  if (target_id != target.table_id.value) {
    const bool pinned = unused || target_id >= 0;
    *this = {.target_id = target.table_id.value};
    for (const model::Column& column : target.schema.columns()) {
      if (column.comment != kErasedComment) links.push_back({.column = column.id, .pinned = pinned});
    }
  }
  const auto is_lost = [&](const ColumnLink& link) {
    return link.column != model::kNoFieldId && linked_column(link, target.schema) == nullptr;
  };
  return std::erase_if(links, is_lost) > 0;
}

std::vector<SourceColumn> ColumnLinks::source_columns(const model::Schema& schema) const {
  std::vector<SourceColumn> columns;
  columns.reserve(links.size());
  for (const ColumnLink& link : links)
    columns.push_back({.name = linked_name(link, schema), .type = {}, .id = link.source_id});
  return columns;
}

bool ColumnLinks::needs_renames(const SourceTable& table, const model::Schema& schema) const {
  if (table.columns.empty() || table.columns.front().id != 0) return false;
  const std::vector<SourceColumn> known = source_columns(schema);
  return std::ranges::mismatch(known, table.columns, {}, &SourceColumn::name, &SourceColumn::name).in1 !=
         known.end();
}

void ColumnLinks::rename(const std::vector<ColumnRename>& renames, const model::Schema& schema) {
  for (ColumnLink& link : links) {
    const std::string name = linked_name(link, schema);
    const auto has_name = [&](const std::string& other) { return equal_ignoring_case(name, other); };
    const model::Column* column = linked_column(link, schema);
    if (column != nullptr && model::contains(schema.primary_key(), column->name)) continue;
    if (const auto found = std::ranges::find_if(renames, has_name, &ColumnRename::from);
        found != renames.end()) {
      link.name = found->to;
      if (link.former.empty()) link.former = name;
    } else if (std::ranges::any_of(renames, has_name, &ColumnRename::to)) {
      link.name = aside_name(name, schema, {});  // It must have been dropped.
    }
  }
}

ColumnFindings ColumnLinks::match(const SourceTable& table, const model::Schema& schema,
                                  const model::PipelineRules& rules, AlterOptions options) {
  const std::vector<std::string> names = target_names(table, schema);
  const bool by_id = table.id == table_id;
  std::vector<ColumnLink> earlier = std::exchange(links, {});
  ColumnFindings findings;
  const auto gone = [&](const std::string& name) {
    findings.conflict = fmt::format("column '{}' was dropped or renamed in the source", name);
  };
  for (size_t i = 0; i < names.size(); ++i) {
    const SourceColumn& column = table.columns[i];
    const bool in_key = model::contains(schema.primary_key(), names[i]);
    const auto found = std::ranges::find_if(earlier, [&](const ColumnLink& link) {
      const model::Column* present = linked_column(link, schema);
      if (present != nullptr && model::contains(schema.primary_key(), present->name))
        return present->name == names[i];
      if (in_key || by_id) return !in_key && link.source_id == column.id;
      return linked_name(link, schema) == (link.name.empty() ? names[i] : column.name);
    });
    if (found == earlier.end()) {
      links.push_back({.source_id = column.id, .name = column.name});
      if (column.has_default)
        findings.doubt = fmt::format("column '{}' was added with a default", column.name);
      if (schema.find(names[i]) != nullptr)
        findings.doubt = fmt::format("column '{}' was added again", column.name);
      continue;
    }
    ColumnLink& link = links.emplace_back(std::move(*found));
    earlier.erase(found);
    if (by_id && link.source_id != column.id)
      findings.doubt = fmt::format("column '{}' was replaced", names[i]);
    if (by_id && link.former.empty() && linked_name(link, schema) != column.name)
      link.former = linked_name(link, schema);
    link.source_id = column.id;
    link.name = column.name;
    link.pinned = link.pinned && !in_key;
    const model::Column* present = linked_column(link, schema);
    if (present == nullptr || in_key) continue;
    if (present->name != names[i]) gone(present->name);
    if (std::string change = check_linked_type(link, *present, table, i, rules, options); !change.empty())
      findings.conflict = std::move(change);
  }
  if (!earlier.empty()) gone(linked_name(earlier.front(), schema));
  if (!findings.conflict.empty()) findings.doubt = findings.conflict;
  table_id = !table.columns.empty() && table.columns.front().id != 0 ? table.id : "";
  return findings;
}

model::ColumnChanges ColumnLinks::next_changes(const SourceTable& table, const model::Schema& schema,
                                               const model::PipelineRules& rules, AlterOptions options) {
  const std::vector<std::string> names = target_names(table, schema);
  STROM_CHECK(links.size() == names.size(), "match() has linked each column");
  for (size_t i = 0; i < links.size(); ++i) {
    const model::Column* named = links[i].column == model::kNoFieldId ? schema.find(names[i]) : nullptr;
    if (named != nullptr && std::ranges::count(links, named->id, &ColumnLink::column) == 0 &&
        can_take(*named, wanted_type(table, i, rules), options))
      links[i].column = named->id;
  }
  model::ColumnChanges changes = next_renames(links, names, schema, options);
  if (!changes.empty()) return changes;
  for (size_t i = 0; i < links.size(); ++i) {
    const model::Column* present = linked_column(links[i], schema);
    const model::DataType type = wanted_type(table, i, rules);
    if (present == nullptr) {
      links[i].column = model::kNoFieldId;
      changes.add.push_back({.column = {names[i], type}});
    } else if (present->comment == kErasedComment) {
      changes.modify.push_back({.name = names[i], .comment = ""});
    } else if (present->type.nullable && !links[i].pinned && model::is_widening(present->type, type)) {
      changes.modify.push_back({.name = names[i], .type = type});
    }
  }
  for (size_t i = 0; changes.empty() && i < links.size(); ++i) {
    if (links[i].name == names[i]) links[i].name.clear();
  }
  return changes;
}

std::vector<ColumnRoute> ColumnLinks::routes(const SourceTable& logged, const SourceTable& catalog,
                                             const model::Schema& schema,
                                             const model::PipelineRules& rules) const {
  const bool current = same_columns(logged, catalog);
  std::vector<ColumnRoute> routes(logged.columns.size());
  for (const ColumnLink& link : links) {
    const model::Column* column = linked_column(link, schema);
    if (column == nullptr) continue;
    const std::string& name = linked_name(link, schema);
    const std::optional<size_t> now = index_in(catalog, name);
    std::optional<size_t> index = index_in(logged, name);
    // Without IDs, the links have followed the log's renames in step with its definitions.
    const auto former = current || link.source_id == 0 ? std::nullopt : index_in(logged, link.former);
    if (former && (!index || index != now)) index = former;
    if (!index || routes[*index].target) continue;
    routes[*index] = {.target = schema.index_of(column->name),
                      .outdated = !now || catalog.columns[*now].type != logged.columns[*index].type,
                      .nulls_bad_values = rules.nulls_bad_values(in_rules(catalog.name), name)};
    if (!routes[*index].outdated || schema.has_primary_key()) continue;
    // No repair can complete a row of a log table, so a value of an earlier type goes to that type's
    // leftover.
    for (const model::Column& old : schema.columns()) {
      if (name_before_aside(old.name) == column->name &&
          model::same_value_type(old.type, logged.columns[*index].type) &&
          (&old == column || std::ranges::count(links, old.id, &ColumnLink::column) == 0))
        routes[*index].target = schema.index_of(old.name);
    }
  }
  return routes;
}

model::ColumnChanges ColumnLinks::next_erasure(const SourceName& table, const model::Schema& schema,
                                               const model::PipelineRules& rules) const {
  model::ColumnChanges changes;
  model::ColumnPosition position;
  for (const model::Column& column : schema.columns()) {
    const auto link = std::ranges::find(links, column.id, &ColumnLink::column);
    const std::string name =
        link == links.end() ? name_before_aside(column.name) : linked_name(*link, schema);
    if (column.comment == kErasedComment) {
      if (name != column.name && schema.find(name) == nullptr) return {.rename = {{column.name, name}}};
    } else if (rules.excludes(in_rules(table), name) && !model::contains(schema.primary_key(), column.name)) {
      // The replacement has the same place and type, so that no reader can get another column's values.
      changes.drop.push_back(column.name);
      changes.add.push_back({{aside_name(column.name, schema, {}), column.type.with_nullable(true),
                              std::string(kErasedComment)},
                             position});
      position.after = changes.add.back().column.name;
      continue;
    }
    position.after = column.name;
  }
  return changes;
}

}  // namespace strom::ingest::database

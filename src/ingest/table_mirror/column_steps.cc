#include "ingest/table_mirror/column_steps.h"

#include <algorithm>

#include "base/contains.h"
#include "model/schema_mapping.h"

namespace strom::ingest::table_mirror {

namespace {

bool same_column_type(const model::Column& a, const model::Column& b) {
  return a.type.nullable == b.type.nullable && model::same_value_type(a.type, b.type);
}

// A column that both schemas have.
struct KeptColumn {
  const model::Column* before;
  const model::Column* after;
  bool moves = false;
};

// The columns that stay are the heaviest sequence that is in order in both schemas. A request cannot move a
// fixed column, nor one that it renames, so those outweigh all others.
void choose_moves(std::vector<KeptColumn>& kept, const std::vector<std::string>& fixed) {
  if (std::ranges::is_sorted(kept, std::less(), &KeptColumn::before)) return;
  std::vector<size_t> weight(kept.size());
  std::vector<size_t> previous(kept.size(), SIZE_MAX);
  for (size_t i = 0; i < kept.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (kept[j].before > kept[i].before || weight[j] <= weight[i]) continue;
      weight[i] = weight[j];
      previous[i] = j;
    }
    const std::string& name = kept[i].after->name;
    weight[i] += name != kept[i].before->name || strom::contains(fixed, name) ? kept.size() : 1;
    kept[i].moves = true;
  }
  const auto last = static_cast<size_t>(std::ranges::max_element(weight) - weight.begin());
  for (size_t i = last; i != SIZE_MAX; i = previous[i]) kept[i].moves = false;
}

void add_kept_changes(const std::vector<KeptColumn>& kept, model::ColumnChanges& changes) {
  model::ColumnPosition place;
  for (const auto& [before, after, moves] : kept) {
    if (before->name != after->name) changes.rename.push_back({before->name, after->name});
    model::ModifyColumn change{after->name};
    if (!same_column_type(*before, *after)) change.type = after->type;
    if (before->comment != after->comment) change.comment = after->comment.value_or("");
    if (moves) change.position = place;
    if (change.type || change.comment || change.position) changes.modify.push_back(std::move(change));
    place.after = after->name;
  }
}

}  // namespace

Result<model::Schema> renumbered(const model::Schema& schema) {
  model::SchemaBuilder builder;
  for (const model::Column& column : schema.columns())
    builder.column(column.name, column.type, column.comment, column.agg_function);
  if (schema.has_primary_key()) builder.primary_key(schema.primary_key());
  return builder.build();
}

bool same_columns(const model::Schema& a, const model::Schema& b) {
  return std::ranges::equal(a.columns(), b.columns(), [](const model::Column& x, const model::Column& y) {
    return x.name == y.name && same_column_type(x, y);
  });
}

model::ColumnChanges column_step(const model::Schema& before, const model::Schema& after,
                                 const std::vector<std::string>& fixed) {
  model::ColumnChanges changes;
  for (const model::Column& column : before.columns()) {
    if (std::ranges::count(after.columns(), column.id, &model::Column::id) == 0)
      changes.drop.push_back(column.name);
  }
  const size_t kept_count = before.columns().size() - changes.drop.size();
  std::vector<KeptColumn> kept;
  model::ColumnPosition place;
  for (const model::Column& column : after.columns()) {
    const auto earlier = std::ranges::find(before.columns(), column.id, &model::Column::id);
    if (earlier != before.columns().end()) {
      kept.push_back({&*earlier, &column});
    } else {
      changes.add.push_back({column, kept.size() < kept_count ? std::optional(place) : std::nullopt});
    }
    place.after = column.name;
  }
  choose_moves(kept, fixed);
  add_kept_changes(kept, changes);
  return changes;
}

}  // namespace strom::ingest::table_mirror

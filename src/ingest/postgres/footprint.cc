#include "ingest/postgres/footprint.h"

#include <algorithm>
#include <sstream>

namespace strom::ingest::postgres {

namespace {

std::string column_change(const Footprint::Column& before, const Footprint::Column& now) {
  if (now.name_hash != before.name_hash)
    return fmt::format("a column was renamed to '{}' in the source", now.name);
  if (!before.label_hashes.empty() && std::ranges::count(now.label_hashes, before.label_hashes.back()) == 0)
    return fmt::format("the enum of column '{}' was replaced, or one of its values was renamed", now.name);
  if (before.type.oid != now.type.oid && (before.type.oid != oid::kVarchar || now.type.oid != oid::kText))
    return fmt::format("column '{}' got another type in the source", now.name);
  return "";
}

// Returns why values may differ, or an empty string. The catalog does not show whether a rewrite had a USING
// clause, or filled a column with a default that was dropped since.
std::string definition_change(const Footprint& earlier, const Footprint& now) {
  if (!now.partitioned && now.files != earlier.files) return "the source table was rewritten";
  for (const auto& [number, before] : earlier.columns) {
    if (!now.columns.contains(number)) return "a column was dropped in the source";
    if (std::string change = column_change(before, now.columns.at(number)); !change.empty()) return change;
  }
  for (const int32_t number : earlier.generated) {
    if (now.columns.contains(number))
      return fmt::format("column '{}' is no longer generated, or is now published",
                         now.columns.at(number).name);
  }
  if (earlier.versions && now.versions) {
    if (earlier.versions->dropped_columns != now.versions->dropped_columns)
      return "a column was dropped in the source";
    if (earlier.versions->key != now.versions->key) return "the key was recreated in the source";
  }
  return earlier.formats == now.formats
             ? ""
             : "a composite type, an enum or lc_monetary was altered in the source";
}

void add_partition_doubts(const Footprint& earlier, const Footprint& now, std::vector<Doubt>& doubts) {
  const auto was_detached = [&](uint32_t partition) {
    const auto link = now.links.find(partition);
    return link == now.links.end() ||
           (earlier.links.contains(partition) && earlier.links.at(partition) != link->second);
  };
  bool removed = false;
  bool rewritten = false;
  for (const auto& [partition, file] : earlier.files) {
    removed = removed || was_detached(partition);
    rewritten = rewritten || (now.files.contains(partition) && now.files.at(partition) != file);
  }
  if (removed) doubts.push_back({Doubt::Kind::kTruncated, "a partition was removed from the source table"});
  // The stream omits the TRUNCATE of a partition, and in the catalog it looks like VACUUM FULL.
  if (rewritten)
    doubts.push_back(
        {Doubt::Kind::kMaybeTruncated, "a partition of the source table was truncated or rewritten"});
  for (const auto& [partition, file] : now.files) {
    if (!earlier.files.contains(partition) || was_detached(partition))
      doubts.push_back({Doubt::Kind::kNewPartition, "a partition was added to the source table", partition});
  }
}

}  // namespace

std::string Footprint::to_text() const {
  std::string text = membership;
  for (const auto& [number, column] : columns) {
    text += fmt::format(" c{} {} {}", number, column.name_hash, column.type.oid);
    if (column.type.modifier != -1) text += fmt::format(" t{}", column.type.modifier);
    if (!column.label_hashes.empty()) text += fmt::format(" l{}", column.label_hashes.back());
  }
  for (const auto& [table, file] : files) text += fmt::format(" f{} {}", table, file);
  for (const auto& [partition, link] : links) text += fmt::format(" p{} {}", partition, link);
  for (const int32_t number : generated) text += fmt::format(" g{}", number);
  if (formats != 0) text += fmt::format(" o{}", formats);
  if (versions) {
    text += fmt::format(" v0 v{} v{} v{} v{}", versions->publication, versions->schema,
                        versions->dropped_columns, versions->key);
  }
  return text;
}

Result<Footprint> Footprint::parse(const std::string& text) {
  Footprint footprint;
  std::istringstream in(text);
  in >> footprint.membership;
  Column* column = nullptr;
  for (char tag = 0; in >> tag;) {
    if (int32_t number = 0; tag == 'c' && in >> number) {
      column = &footprint.columns[number];
      in >> column->name_hash >> column->type.oid;
    } else if (uint32_t table = 0; tag == 'f' && in >> table) {
      in >> footprint.files[table];
    } else if (tag == 't' && column != nullptr) {
      in >> column->type.modifier;
    } else if (uint32_t first = 0; tag == 'v' && in >> first) {
      // Older releases skip this tag, and the oldest wrote it with a number other than 0.
      if (first != 0) continue;
      Versions& versions = footprint.versions.emplace(Versions{});
      for (uint32_t* field :
           {&versions.publication, &versions.schema, &versions.dropped_columns, &versions.key})
        in >> tag >> *field;
    } else if (tag == 'o') {
      in >> footprint.formats;
    } else if (tag == 'p' && in >> table) {
      in >> footprint.links[table];
    } else if (tag == 'g') {
      in >> footprint.generated.emplace_back();
    } else if (tag == 'l' && column != nullptr) {
      in >> column->label_hashes.emplace_back();
    } else {
      in.setstate(std::ios::failbit);
    }
    if (!in) return make_error(kTableBroken, "the checkpoint has an invalid description of the source table");
  }
  return footprint;
}

std::vector<Doubt> Footprint::doubts_since(const Footprint& earlier) const {
  std::vector<Doubt> doubts;
  const bool versioned = versions && earlier.versions;
  if (membership != earlier.membership || (versioned && versions->schema != earlier.versions->schema))
    doubts.push_back(
        {Doubt::Kind::kLogGap, "the source table was removed from the publication, or published again"});
  if (partitioned) add_partition_doubts(earlier, *this, doubts);
  if (std::string change = definition_change(earlier, *this); !change.empty())
    doubts.push_back({Doubt::Kind::kDefinition, std::move(change)});
  if (versioned && versions->publication != earlier.versions->publication)
    doubts.push_back({Doubt::Kind::kUnlogged, "the publication was altered"});
  return doubts;
}

}  // namespace strom::ingest::postgres

#include "ingest/postgres/footprint.h"

#include <algorithm>
#include <sstream>

namespace strom::ingest::postgres {

namespace {

// Whether PostgreSQL rewrites the table for this change, although every value stays the same.
bool widens_by_rewrite(TypeId from, TypeId to) {
  return (from.oid == oid::kInt2 && to.oid == oid::kInt4) ||
         ((from.oid == oid::kInt2 || from.oid == oid::kInt4) && to.oid == oid::kInt8) ||
         (from.oid == oid::kFloat4 && to.oid == oid::kFloat8);
}

bool widens_in_place(TypeId from, TypeId to) {
  if (from.oid == oid::kVarchar && to.oid == oid::kText) return true;
  if (from.oid != to.oid || from.modifier < 0 || (to.modifier >= 0 && to.modifier <= from.modifier))
    return false;
  return from.oid == oid::kVarchar ||
         (from.oid == oid::kNumeric && (from.modifier & 0xffff) == (to.modifier & 0xffff));
}

// A rewrite is harmless if it only widens columns, or changes none, as VACUUM FULL does.
Status check_rewrite(const Footprint& earlier, const Footprint& now) {
  const bool widened = std::ranges::any_of(earlier.columns, [&](const auto& entry) {
    return widens_by_rewrite(entry.second.type, now.columns.at(entry.first).type);
  });
  if (now.partitioned && !widened)
    return make_error(kTableBroken, "a partition of the source table was truncated or rewritten");
  bool after_new_type = false;
  for (const auto& [number, before] : earlier.columns) {
    const Footprint::Column& column = now.columns.at(number);
    // A new type also alters all later columns.
    bool harmless = column.version == before.version || after_new_type;
    if (before.type != column.type) {
      harmless = widens_by_rewrite(before.type, column.type) ||
                 (widened && widens_in_place(before.type, column.type));
      after_new_type = true;
    }
    if (!harmless)
      return make_error(kTableBroken, "the source table was rewritten, which may have changed column '{}'",
                        column.name);
  }
  return {};
}

}  // namespace

std::string Footprint::to_text() const {
  std::string text = membership;
  uint32_t version = 0;  // Most columns have that of the previous one.
  for (const auto& [number, column] : columns) {
    text += fmt::format(" c{} {} {}", number, column.name_hash, column.type.oid);
    if (column.type.modifier != -1) text += fmt::format(" t{}", column.type.modifier);
    if (std::exchange(version, column.version) != column.version) text += fmt::format(" v{}", version);
    if (!column.label_hashes.empty()) text += fmt::format(" l{}", column.label_hashes.back());
  }
  for (const auto& [table, file] : files) text += fmt::format(" f{} {}", table, file);
  for (const auto& [partition, link] : links) text += fmt::format(" p{} {}", partition, link);
  for (const int32_t number : generated) text += fmt::format(" g{}", number);
  return text;
}

Result<Footprint> Footprint::parse(const std::string& text) {
  Footprint footprint;
  std::istringstream in(text);
  in >> footprint.membership;
  Column* column = nullptr;
  for (char tag = 0; in >> tag;) {
    if (int32_t number = 0; tag == 'c' && in >> number) {
      const uint32_t version = column != nullptr ? column->version : 0;
      column = &footprint.columns[number];
      column->version = version;
      in >> column->name_hash >> column->type.oid;
    } else if (uint32_t table = 0; tag == 'f' && in >> table) {
      in >> footprint.files[table];
    } else if (tag == 't' && column != nullptr) {
      in >> column->type.modifier;
    } else if (tag == 'v' && column != nullptr) {
      in >> column->version;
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

Status Footprint::check_follows(const Footprint& earlier) const {
  if (membership != earlier.membership)
    return make_error(kTableBroken, "the source table was removed from the publication");
  for (const auto& [number, before] : earlier.columns) {
    const auto now = columns.find(number);
    if (now == columns.end() || now->second.name_hash != before.name_hash)
      return make_error(kTableBroken,
                        "a column was dropped or renamed in the source, and another has taken its name");
    if (!before.label_hashes.empty() &&
        std::ranges::count(now->second.label_hashes, before.label_hashes.back()) == 0)
      return make_error(kTableBroken,
                        "the enum of column '{}' was replaced, or one of its values was renamed",
                        now->second.name);
  }
  for (const int32_t number : earlier.generated) {
    if (columns.contains(number))
      return make_error(kTableBroken, "column '{}' is no longer generated", columns.at(number).name);
  }
  for (const auto& [partition, link] : earlier.links) {
    if (!links.contains(partition) || links.at(partition) != link)
      return make_error(kTableBroken, "a partition was removed from the source table");
  }
  return rewritten_since(earlier) ? check_rewrite(earlier, *this) : Status();
}

bool Footprint::rewritten_since(const Footprint& earlier) const {
  return std::ranges::any_of(earlier.files, [this](const auto& entry) {
    const auto now = files.find(entry.first);
    return now != files.end() && now->second != entry.second;
  });
}

}  // namespace strom::ingest::postgres

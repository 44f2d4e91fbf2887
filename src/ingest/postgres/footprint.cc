#include "ingest/postgres/footprint.h"

#include <algorithm>
#include <sstream>

namespace strom::ingest::postgres {

namespace {

// Returns why values may differ, or an empty string. The catalog does not show whether a rewrite had a USING
// clause, or filled a column with a default that was dropped since.
std::string reason_to_compare(const Footprint& earlier, const Footprint& now) {
  if (now.rewritten_since(earlier))
    return now.partitioned ? "a partition of the source table was truncated or rewritten"
                           : "the source table was rewritten";
  for (const auto& [number, before] : earlier.columns) {
    const Footprint::Column& column = now.columns.at(number);
    if (before.type.oid != column.type.oid &&
        (before.type.oid != oid::kVarchar || column.type.oid != oid::kText))
      return fmt::format("column '{}' got another type in the source", column.name);
  }
  return earlier.formats == now.formats
             ? ""
             : "a composite type, an enum or lc_monetary was altered in the source";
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
    } else if (uint32_t unused = 0; tag == 'v') {  // Older checkpoints have it.
      in >> unused;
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

Result<std::string> Footprint::check_follows(const Footprint& earlier) const {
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
  return reason_to_compare(earlier, *this);
}

bool Footprint::rewritten_since(const Footprint& earlier) const {
  return std::ranges::any_of(earlier.files, [this](const auto& entry) {
    const auto now = files.find(entry.first);
    return now != files.end() && now->second != entry.second;
  });
}

}  // namespace strom::ingest::postgres

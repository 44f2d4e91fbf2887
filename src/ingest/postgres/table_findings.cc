#include "ingest/postgres/table_findings.h"

#include <algorithm>

#include "base/display_text.h"
#include "model/pipeline_rules.h"

namespace strom::ingest::postgres {

namespace {

std::string rule_name(const SourceName& name) {
  return model::quote_in_rule(name.schema) + "." + model::quote_in_rule(name.table);
}

// The functions below return a remedy or what follows "table NAME ", or an empty string.

std::string identity_remedy(const TableFacts& facts) {
  if (facts.records.table.flag("filtered"))
    return "make the key its replica identity, which must also fit the publication's column list and row "
           "filter";
  const std::string statements = facts.keys.statements_to_log(*facts.key);
  return statements.empty() ? "create its first partition" : fmt::format("run `{}`", statements);
}

std::string reason_to_skip(const Relation& relation, const TableFacts& facts) {
  const Record& table = facts.records.table;
  const Publication publication = Publication::of(facts.options);
  // The catalog does not show whether such a table, or the one that it has replaced, had a column list.
  if (!publication.own && !relation.table.published && (facts.running || table.flag("restrictive"))) {
    return fmt::format(
        "is not in publication {}; have its owner add the columns and rows that may be mirrored",
        quote_name(publication.name));
  }
  if (relation.table.append_only) return "";
  if (!facts.key) {
    return fmt::format(
        "has no primary key or unique key of NOT NULL columns; run `ALTER TABLE {0} ADD PRIMARY KEY (...);`, "
        "name a key with --key '{1}=COLUMN', or mirror only its inserts with --append-only '{1}'",
        relation.sql_name, rule_name(relation.table.name));
  }
  if (facts.key->origin != KeyOrigin::kUnique || facts.keys.is_logged(*facts.key)) return "";
  return "has no primary key, and its unique key is not its replica identity; " + identity_remedy(facts);
}

std::string key_problem(const Relation& relation, const TableFacts& facts) {
  if (!facts.key) return "";
  const std::string exclude =
      fmt::format("leave it out with --exclude '{}'", relation.table.name.to_string());
  if (facts.key->deferrable) {
    return fmt::format(
        "has a deferrable {} key, which two rows can share for a time; recreate the key as NOT "
        "DEFERRABLE, or {}",
        facts.key->origin == KeyOrigin::kPrimary ? "primary" : "unique", exclude);
  }
  for (const std::string& name : facts.key->columns) {
    if (std::ranges::count(relation.table.columns, name, &SourceColumn::name) > 0) continue;
    if (std::ranges::count(relation.generated_columns, name) > 0)
      return "has a generated column in its primary key, which the publication omits; " + exclude;
    return fmt::format("has no published column '{}' for its key; name another key with --key, or {}", name,
                       exclude);
  }
  return "";
}

std::string storage_problem(const Record& storage, const TableFacts& facts) {
  const std::string name = storage.text("sql_name");
  if (storage.flag("is_foreign"))
    return fmt::format("has the foreign partition {}; leave it out with --exclude", name);
  if (!storage.flag("logged")) return fmt::format("is unlogged; run `ALTER TABLE {} SET LOGGED;`", name);
  const bool primary = facts.key && facts.key->origin == KeyOrigin::kPrimary;
  if (primary && !storage.text("identity_fault").empty() && !storage.flag("has_key")) {
    return fmt::format(
        "has a partition without a usable primary key; run `ALTER TABLE {} ADD PRIMARY KEY (...);`", name);
  }
  return "";
}

std::string identity_problem(const Relation& relation, const Record& storage, const TableFacts& facts) {
  const std::string fault = storage.text("identity_fault");
  const Record& table = facts.records.table;
  const bool own = Publication::of(facts.options).own;
  if (fault.empty() || table.flag("filtered")) return "";
  if (!facts.key && (own || relation.table.published || table.text("publishes_updates") == "f")) return "";
  const std::string alter = fmt::format("run `ALTER TABLE {} REPLICA IDENTITY", storage.text("sql_name"));
  if (fault == "missing")
    return fmt::format("needs a replica identity before it is published; {} FULL;`", alter);
  return fmt::format(
      "has a {} generated column that the publication omits from its replica identity, so PostgreSQL "
      "refuses its updates and deletes while it is published; {}{}",
      fault, storage.flag("has_key") ? alter + " DEFAULT;`" : "make a unique index its replica identity",
      fault == "stored" && own
          ? fmt::format(", or publish such columns and compare all tables with `strom ingest resync {}`",
                        facts.options.pipeline.name)
          : "");
}

std::string grant_statement(const Relation& relation, const TableRecords& records) {
  std::vector<std::string> unreadable;
  for (const Record& column : records.columns) {
    const std::string name = column.text("attname");
    const bool mirrored = !column.flag("omitted") && std::ranges::count(relation.excluded_columns, name) == 0;
    if (mirrored && !column.flag("may_read")) unreadable.push_back(quote_name(name));
  }
  if (unreadable.empty()) return "";
  const bool whole = !records.table.flag("filtered") && relation.excluded_columns.empty();
  return fmt::format("GRANT SELECT{} ON {} TO {};",
                     whole ? "" : fmt::format(" ({})", fmt::join(unreadable, ", ")), relation.sql_name,
                     records.table.text("sql_user"));
}

std::string access_problem(const Relation& relation, const TableFacts& facts) {
  const Record& table = facts.records.table;
  const Publication publication = Publication::of(facts.options);
  const std::string user = table.text("sql_user");
  if (publication.own && !relation.table.published && !table.flag("owns")) {
    // An ordinary owner would lose its access with the table, and a superuser's role grants too much.
    const std::string statement = table.flag("super_owner")
                                      ? fmt::format("ALTER TABLE {} OWNER TO {};", relation.sql_name, user)
                                      : fmt::format("GRANT {} TO {};", table.text("sql_owner"), user);
    return fmt::format(
        "can be published only by its owner {}; run `{}`, or have the owner create "
        "a publication and add ?publication=NAME to --from",
        table.text("sql_owner"), statement);
  }
  std::vector<std::string> statements;
  if (!table.flag("may_use"))
    statements.push_back(fmt::format("GRANT USAGE ON SCHEMA {} TO {};", table.text("sql_schema"), user));
  if (std::string grant = grant_statement(relation, facts.records); !grant.empty())
    statements.push_back(std::move(grant));
  if (table.flag("row_security")) statements.push_back(fmt::format("ALTER ROLE {} BYPASSRLS;", user));
  const std::string alter = "ALTER PUBLICATION " + quote_name(publication.name);
  if (!publication.own && !relation.table.published)
    statements.push_back(fmt::format("{} ADD TABLE ONLY {};", alter, relation.sql_name));
  if (!publication.own && table.flag("partitioned") && table.text("pubviaroot") == "f") {
    if (table.flag("restrictive"))
      return "is partitioned, and needs a publication with publish_via_partition_root, which ignores the "
             "column lists and row filters of partitions";
    statements.push_back(alter + " SET (publish_via_partition_root = true);");
  }
  return statements.empty()
             ? ""
             : fmt::format("must be readable and published; run `{}`", fmt::join(statements, " "));
}

std::string first_problem(const Relation& relation, const TableFacts& facts) {
  std::string problem = key_problem(relation, facts);
  for (const Record& storage : facts.records.storage) {
    if (problem.empty()) problem = storage_problem(storage, facts);
  }
  if (problem.empty() && facts.key && !facts.keys.is_logged(*facts.key)) {
    problem =
        fmt::format("does not log its {}; {}",
                    facts.key->origin == KeyOrigin::kPrimary ? "primary key" : "key", identity_remedy(facts));
  }
  for (const Record& storage : facts.records.storage) {
    if (problem.empty()) problem = identity_problem(relation, storage, facts);
  }
  // The advice to publish a table comes last, when following it can no longer make the table's writes fail.
  return problem.empty() ? access_problem(relation, facts) : problem;
}

void add_warnings(Relation& relation, const TableFacts& facts) {
  std::vector<model::SourceWarning>& warnings = relation.table.warnings;
  const Record& table = facts.records.table;
  if (const auto children = table.number<int64_t>("children"); children > 0) {
    warnings.push_back(
        {.code = "inherited_rows",
         .message = fmt::format(
             "the target of table {} omits the rows of the tables that inherit from it ({} in all): {}",
             relation.sql_name, children, excerpt(table.text("sql_children"), 500)),
         .remedy = "mirror each as a table of its own, and combine them with UNION ALL"});
  }
  if (!facts.key) return;
  if (!relation.key_is_enforced) {
    warnings.push_back(
        {.code = "unenforced_key",
         .message = fmt::format("no unique index enforces the key of table {}, so rows that come to share a "
                                "key overwrite each other{}",
                                relation.sql_name,
                                relation.key_is_indexed ? "" : ", and each page of a copy scans the table"),
         .remedy = "create a unique index on the key's columns"});
  }
  if (relation.footprint.partitioned && facts.key->origin != KeyOrigin::kPrimary) {
    warnings.push_back(
        {.code = "partition_identity",
         .message = fmt::format("new partitions of table {} do not log its key, which stops the table",
                                relation.sql_name),
         .remedy = "set REPLICA IDENTITY FULL in the transaction that creates a partition"});
  }
}

}  // namespace

void add_findings(Relation& relation, const TableFacts& facts) {
  if (const std::string reason = reason_to_skip(relation, facts); !reason.empty()) {
    relation.table.skipped = fmt::format("table {} {}", relation.sql_name, reason);
    return;
  }
  if (const std::string problem = first_problem(relation, facts); !problem.empty())
    relation.table.problem = fmt::format("table {} {}", relation.sql_name, problem);
  add_warnings(relation, facts);
}

}  // namespace strom::ingest::postgres

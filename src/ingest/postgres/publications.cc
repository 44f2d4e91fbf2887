#include "ingest/postgres/publications.h"

#include <algorithm>

#include "base/logging.h"
#include "ingest/postgres/replica_identity.h"

namespace strom::ingest::postgres {

namespace {

// PostgreSQL requires a replica identity only of tables whose updates or deletes are published.
std::string publication_settings(bool for_inserts) {
  return fmt::format("publish = 'insert, truncate{}', publish_via_partition_root = true",
                     for_inserts ? "" : ", update, delete");
}

std::string unpublish_sql(const Record& table) {
  return fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {}", quote_name(table.text("pubname")),
                     table.text("sql_name"));
}

}  // namespace

Result<std::string> Publications::problem() {
  const Record found =
      STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT pubname, pubinsert AND pubtruncate AS has_inserts, pubupdate AND pubdelete AS has_updates,
             EXISTS (SELECT FROM pg_publication WHERE pubname = {}) AS has_second,
             quote_ident(current_user) AS sql_user, quote_ident(current_database()) AS sql_database,
             has_database_privilege(current_database(), 'CREATE') AS may_create
      FROM (SELECT) one LEFT JOIN pg_publication ON pubname = {})",
                                               quote_text(names_.for_inserts), quote_text(names_.name))));
  const bool exists = !found.text("pubname").empty();
  const auto has_tables = [&](bool append_only) {
    return std::ranges::any_of(catalog_.relations(), [&](const auto& entry) {
      return entry.second.table.skipped.empty() && entry.second.table.append_only == append_only;
    });
  };
  if (names_.own) {
    if (found.flag("may_create") || (exists && (found.flag("has_second") || !has_tables(true))))
      return std::string();
    return fmt::format("user {0} may not create a publication; run `GRANT CREATE ON DATABASE {1} TO {0};`",
                       found.text("sql_user"), found.text("sql_database"));
  }
  if (!exists) {
    return fmt::format(
        "publication {0} not found; run `CREATE PUBLICATION {0} WITH (publish_via_partition_root = true);`",
        quote_name(names_.name));
  }
  if (found.flag("has_updates") || !has_tables(false)) {
    if (found.flag("has_inserts")) return std::string();
    if (!found.flag("has_updates"))
      return fmt::format(
          "publication {0} omits changes; run `ALTER PUBLICATION {0} SET (publish = 'insert, truncate');`",
          quote_name(names_.name));
  }
  return omitted_changes_problem();
}

Result<std::string> Publications::omitted_changes_problem() {
  const std::string name = quote_name(names_.name);
  // Row filters and column lists, too, restrict a table only once its updates are published.
  const std::vector<Record> endangered = STROM_TRY(
      session_.query(fmt::format(R"(
        SELECT c.oid::regclass AS sql_name
        FROM pg_publication p CROSS JOIN pg_get_publication_tables(p.pubname::text) t
        LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = t.relid
        LEFT JOIN pg_partition_tree(t.relid) part ON true JOIN pg_class c ON c.oid = coalesce(part.relid, t.relid)
        WHERE p.pubname = {} AND coalesce({}, to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NOT NULL
        LIMIT 1)",
                                 quote_text(names_.name), identity_fault_sql(kPublishesStoredSql))));
  if (!endangered.empty()) {
    return fmt::format(
        "publication {} omits changes, and publishing them could make the updates of table {} "
        "fail; name a new publication in --from",
        name, endangered.front().text("sql_name"));
  }
  return fmt::format(
      "publication {0} omits changes; run `ALTER PUBLICATION {0} SET (publish = 'insert, "
      "update, delete, truncate');`",
      name);
}

// FOR ALL TABLES would make updates fail in every table without a primary key.
std::string Publications::create_sql(bool for_inserts, const std::string& tables, bool generated) const {
  return fmt::format("CREATE PUBLICATION {} {}{} WITH ({}{});",
                     quote_name(for_inserts ? names_.for_inserts : names_.name),
                     tables.empty() ? "" : "FOR TABLE ", tables, publication_settings(for_inserts),
                     generated ? ", publish_generated_columns = stored" : "");
}

Status Publications::create(const std::vector<SourceTable>& tables) {
  if (!names_.own) return {};
  std::string keyed;
  std::string appended;
  for (const SourceTable& table : tables) {
    if (!table.problem.empty() || !table.skipped.empty()) continue;
    std::string& list = table.append_only ? appended : keyed;
    list += list.empty() ? "" : ", ";
    list += STROM_TRY(catalog_.find(table.id))->scope();
  }
  const bool generated = session_.major_version() >= kGeneratedColumnsVersion;
  std::string statements = create_sql(false, keyed, generated);
  if (!appended.empty()) statements += create_sql(true, appended, generated);
  if (STROM_TRY(publish_unblocked(statements))) return {};
  return make_error(ErrorCode::kRequestTimeOut,
                    "creating publication {} waits for a table's lock in PostgreSQL; see pg_locks",
                    names_.name);
}

Status Publications::create_for_inserts() {
  const Record first = STROM_TRY(session_.query_one(
      fmt::format(R"(
      SELECT {} AS generated, EXISTS (SELECT FROM pg_publication WHERE pubname = {}) AS has_second
      FROM pg_publication p WHERE pubname = {})",
                  kPublishesStoredSql, quote_text(names_.for_inserts), quote_text(names_.name))));
  if (!first.flag("has_second")) STROM_TRY(session_.query(create_sql(true, "", first.flag("generated"))));
  return {};
}

// The pipeline may have had its own publications before its URL named another.
Status Publications::drop() {
  const Publication own = Publication::own_of(options_.pipeline);
  for (const std::string& name : {own.name, own.for_inserts}) {
    if (names_.own || names_.name != name)
      STROM_TRY(session_.query("DROP PUBLICATION IF EXISTS " + quote_name(name)));
  }
  return {};
}

Status Publications::restore_settings() {
  if (!names_.own) return {};
  const std::vector<Record> altered =
      STROM_TRY(session_.query(fmt::format(R"(
      SELECT pubname FROM pg_publication WHERE pubname IN ({0}, {1}) AND NOT (
          pubinsert AND pubtruncate AND pubviaroot AND pubupdate = pubdelete AND pubupdate = (pubname = {0})))",
                                           quote_text(names_.name), quote_text(names_.for_inserts))));
  for (const Record& publication : altered) {
    const std::string name = publication.text("pubname");
    if (!STROM_TRY(publish_unblocked(fmt::format("ALTER PUBLICATION {} SET ({})", quote_name(name),
                                                 publication_settings(name != names_.name)))))
      return make_error(ErrorCode::kRequestTimeOut,
                        "restoring the settings of publication {} waits for a lock", name);
    log_warn("ingest", "restored the settings of a publication publication={}", name);
  }
  return {};
}

// The lock ensures that no transaction is published in part.
Result<bool> Publications::publish(const Relation& relation) {
  return publish_unblocked(fmt::format(
      "{}; ALTER PUBLICATION {} ADD TABLE {}", relation.exclude_writers_sql(),
      quote_name(relation.table.append_only ? names_.for_inserts : names_.name), relation.scope()));
}

// A table may have changed since the catalog was read. The statements' locks prevent further changes.
Result<bool> Publications::publish_unblocked(const std::string& statements) {
  const auto attempt = [&]() -> Status {
    // The timeout releases the locks if this process is suspended.
    STROM_TRY(session_.query("BEGIN; SET LOCAL idle_in_transaction_session_timeout = '3s'; " + statements));
    for (const Record& table : STROM_TRY(blocked_tables())) STROM_TRY(session_.query(unpublish_sql(table)));
    STROM_TRY(session_.query("COMMIT"));
    return {};
  };
  const Status published = attempt();
  if (published.ok()) return true;
  const bool was_locked = session_.lock_timed_out() || session_.table_not_found();
  if (session_.query("ROLLBACK").ok() && was_locked) return false;
  return published.error();
}

// This does not use the catalog, which lacks a table that was renamed or has become a partition.
Result<std::vector<Record>> Publications::blocked_tables() {
  return session_.query(fmt::format(R"(
      WITH RECURSIVE tree(id, member, publishes_stored) AS (
          SELECT r.prrelid, r.prrelid, {0} FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid
          WHERE p.pubname = {1}
          UNION ALL
          SELECT id, c.oid, publishes_stored FROM tree JOIN pg_inherits h ON h.inhparent = member
          JOIN pg_class c ON c.oid = h.inhrelid AND c.relispartition)
      SELECT DISTINCT id::regclass AS sql_name, {1} AS pubname
      FROM tree JOIN pg_class c ON c.oid = member WHERE {2} IS NOT NULL)",
                                    kPublishesStoredSql, quote_text(names_.name),
                                    identity_fault_sql("publishes_stored")));
}

bool Publications::try_unpublish(const Record& table) {
  const auto dropped = session_.query("SET LOCAL lock_timeout = '1500ms'; " + unpublish_sql(table));
  if (!dropped.ok())
    log_warn("ingest", "failed to unpublish a table slot={} table={} reason={}", names_.name,
             table.text("sql_name"), dropped.error().message);
  return dropped.ok();
}

Status Publications::unpublish_blocked() {
  if (!names_.own) return {};
  for (const Record& table : STROM_TRY(blocked_tables())) {
    if (!try_unpublish(table)) continue;  // The next call retries.
    log_warn("ingest", "unpublished a table whose updates PostgreSQL refused slot={} table={}", names_.name,
             table.text("sql_name"));
  }
  return {};
}

Status Publications::unpublish_unselected() {
  if (!names_.own) return {};
  const std::vector<Record> tables =
      STROM_TRY(session_.query(fmt::format(R"(
      SELECT p.pubname, n.nspname, c.relname, c.oid::regclass AS sql_name
      FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid
      JOIN pg_class c ON c.oid = r.prrelid JOIN pg_namespace n ON n.oid = c.relnamespace
      WHERE p.pubname IN ({}, {}))",
                                           quote_text(names_.name), quote_text(names_.for_inserts))));
  for (const Record& table : tables) {
    const SourceName name{table.text("nspname"), table.text("relname")};
    if (options_.selects(name) && catalog_.is_append_only(name) == (table.text("pubname") != names_.name))
      continue;
    try_unpublish(table);  // If it fails, the driver ignores the changes, and the next worker retries.
  }
  return {};
}

}  // namespace strom::ingest::postgres

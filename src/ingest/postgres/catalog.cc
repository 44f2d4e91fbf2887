#include "ingest/postgres/catalog.h"

#include <algorithm>

#include "base/crc32c.h"
#include "ingest/postgres/replica_identity.h"

namespace strom::ingest::postgres {

namespace {

constexpr int kMaxTypeDepth = 32;

// All parts see one snapshot. The tables come first, and the labels before the columns. The index
// of a key WITHOUT OVERLAPS has no order, so such a key is sorted by the built-in operators of its types.
constexpr std::string_view kCatalogQuery = R"(
    SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;

    SELECT 'table' AS part, c.oid AS id, n.nspname, c.relname, c.oid::regclass AS sql_name,
           quote_ident(n.nspname) AS sql_schema, quote_ident(current_user) AS sql_user,
           c.relowner::regrole AS sql_owner, (SELECT rolsuper FROM pg_roles WHERE oid = c.relowner) AS super_owner,
           c.relkind = 'p' AS partitioned, i.indnkeyatts, i.indimmediate,
           has_schema_privilege(n.oid, 'USAGE') AS may_use, has_table_privilege(c.oid, 'SELECT') AS may_read,
           pg_has_role(c.relowner, 'USAGE') AS owns, row_security_active(c.oid) AS row_security,
           coalesce(CASE WHEN p.puballtables THEN p.oid END, r.oid, {schema_membership}) AS membership,
           coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NOT NULL AS filtered, p.pubviaroot
    FROM pg_class c
    JOIN pg_namespace n ON n.oid = c.relnamespace
    LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary
    LEFT JOIN pg_publication p ON p.pubname = {publication}
    LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid
    WHERE c.oid IN ({ids});

    SELECT 'label' AS part, enumtypid, enumlabel FROM pg_enum ORDER BY oid;

    SELECT 'column' AS part, a.attrelid AS id, a.attnum, a.attname, a.atttypid, a.atttypmod,
           a.attgenerated <> '' AND NOT (a.attgenerated = 's' AND {publishes_stored}) AS omitted,
           a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL AS has_default,
           k AS key_index, format_type(a.atttypid, a.atttypmod) AS sql_type,
           CASE WHEN i.indisexclusion THEN 'pg_catalog' ELSE o.opcnamespace::regnamespace END AS operator_schema
    FROM pg_attribute a
    JOIN pg_class c ON c.oid = a.attrelid
    JOIN pg_type t ON t.oid = a.atttypid
    LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary
    LEFT JOIN generate_series(0, i.indnkeyatts - 1) k ON i.indkey[k] = a.attnum
    LEFT JOIN pg_opclass o ON o.oid = i.indclass[k]
    WHERE a.attrelid IN ({ids}) AND a.attnum > 0 AND NOT a.attisdropped
    ORDER BY a.attnum;

    WITH RECURSIVE used(id, type) AS (
        SELECT attrelid, atttypid FROM pg_attribute WHERE attrelid IN ({ids}) AND attnum > 0
        UNION
        SELECT id, nested.type FROM used JOIN pg_type t ON t.oid = used.type, LATERAL (
            VALUES (t.typbasetype), (t.typelem)
            UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0
            UNION ALL SELECT rngsubtype FROM pg_range r WHERE t.typtype IN ('r', 'm')
                AND t.oid IN (rngtypid, (to_jsonb(r) ->> 'rngmultitypid')::oid)) nested(type))
    SELECT 'format' AS part, id, CASE t.typtype
        WHEN 'e' THEN (SELECT array_agg(e.xmin::text ORDER BY e.oid)::text FROM pg_enum e WHERE enumtypid = t.oid)
        WHEN 'c' THEN (SELECT array_agg(atttypid ORDER BY attnum)::text FROM pg_attribute WHERE attrelid = t.typrelid)
        ELSE concat(1234567::money, (-1)::money) END AS format
    FROM used JOIN pg_type t ON t.oid = used.type
    WHERE t.typtype IN ('e', 'c') OR t.oid = 'money'::regtype
    ORDER BY t.oid;

    WITH RECURSIVE tree(id, member, link) AS (
        SELECT oid, oid, 0::bigint FROM pg_class WHERE oid IN ({ids})
        UNION ALL
        SELECT id, c.oid, link + h.xmin::text::bigint FROM tree JOIN pg_inherits h ON h.inhparent = member
        JOIN pg_class c ON c.oid = h.inhrelid AND c.relispartition)
    SELECT 'storage' AS part, id, member, member::regclass AS sql_name, c.relkind = 'r' AS has_rows,
           c.relfilenode, c.relpersistence = 'p' AS logged, greatest(c.reltuples, 0)::bigint AS estimate,
           c.relreplident IN ('d', 'f') OR i.indisreplident AS logs_key, link,
           i.indisvalid AND i.indimmediate AS has_key, {identity_fault} AS identity_fault,
           (SELECT string_agg(concat(' ', r.attnum, ' '), '') FROM pg_attribute a JOIN pg_attribute r USING (attname)
            WHERE a.attrelid = member AND a.atthasmissing AND r.attrelid = id) AS filled_columns
    FROM tree JOIN pg_class c ON c.oid = member
    LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary)";

// These return what follows "table NAME ", or an empty string.
std::string key_problem(const Record& table) {
  const std::string name = table.text("sql_name");
  const std::string exclude =
      fmt::format("or leave it out with --exclude '{}.{}'", table.text("nspname"), table.text("relname"));
  if (table.text("indnkeyatts").empty())
    return fmt::format("has no primary key; run `ALTER TABLE {} ADD PRIMARY KEY (...);`, {}", name, exclude);
  if (!table.flag("indimmediate"))
    return "has a deferrable primary key, which two rows can share for a time; recreate the key as NOT "
           "DEFERRABLE, " +
           exclude;
  return "";
}

std::string identity_problem(const Record& storage, const SourceOptions& options) {
  const std::string name = storage.text("sql_name");
  const std::string fault = storage.text("identity_fault");
  if (!fault.empty() && !storage.flag("has_key")) {
    return fmt::format(
        "has a partition without a usable primary key; run `ALTER TABLE {} ADD PRIMARY KEY (...);`", name);
  }
  const std::string remedy = fmt::format("run `ALTER TABLE {} REPLICA IDENTITY DEFAULT;`", name);
  if (!storage.flag("logs_key")) return "does not log its primary key; " + remedy;
  if (fault.empty()) return "";
  return fmt::format(
      "has a {} generated column that the publication omits from its replica identity, so PostgreSQL "
      "refuses its updates and deletes while it is published; {}{}",
      fault, remedy,
      fault == "stored" && Publication::of(options).own
          ? fmt::format(", or publish such columns and copy all tables again with `strom ingest resync {}`",
                        options.pipeline.name)
          : "");
}

std::string access_problem(const Record& table, const Publication& publication) {
  const std::string name = table.text("sql_name");
  const std::string user = table.text("sql_user");
  const bool published = !table.text("membership").empty();
  if (publication.own && !published && !table.flag("owns")) {
    // An ordinary owner would lose its access with the table, and a superuser's role grants too much.
    const std::string statement = table.flag("super_owner")
                                      ? fmt::format("ALTER TABLE {} OWNER TO {};", name, user)
                                      : fmt::format("GRANT {} TO {};", table.text("sql_owner"), user);
    return fmt::format(
        "can be published only by its owner {}; run `{}`, or have the owner create "
        "a publication and add ?publication=NAME to --from",
        table.text("sql_owner"), statement);
  }
  std::vector<std::string> statements;
  if (!table.flag("may_use"))
    statements.push_back(fmt::format("GRANT USAGE ON SCHEMA {} TO {};", table.text("sql_schema"), user));
  if (!table.flag("may_read")) statements.push_back(fmt::format("GRANT SELECT ON {} TO {};", name, user));
  if (table.flag("row_security")) statements.push_back(fmt::format("ALTER ROLE {} BYPASSRLS;", user));
  const std::string alter = "ALTER PUBLICATION " + quote_name(publication.name);
  if (table.flag("filtered")) statements.push_back(fmt::format("{} DROP TABLE {};", alter, name));
  if (table.flag("filtered") || (!publication.own && !published))
    statements.push_back(fmt::format("{} ADD TABLE ONLY {};", alter, name));
  if (table.flag("partitioned") && table.text("pubviaroot") == "f")
    statements.push_back(alter + " SET (publish_via_partition_root = true);");
  return statements.empty()
             ? ""
             : fmt::format("must be readable and fully published; run `{}`", fmt::join(statements, " "));
}

void note_problem(Relation& relation, const std::string& problem) {
  if (relation.table.problem.empty() && !problem.empty())
    relation.table.problem = fmt::format("table {} {}", relation.sql_name, problem);
}

Relation make_relation(const Record& table) {
  Relation relation;
  relation.table.name = {table.text("nspname"), table.text("relname")};
  relation.table.id = table.text("id");
  relation.sql_name = table.text("sql_name");
  relation.key.resize(table.number<uint8_t>("indnkeyatts"));
  relation.table.key.resize(relation.key.size());
  relation.table.published = !table.text("membership").empty();
  relation.footprint.membership = relation.table.published ? table.text("membership") : "none";
  relation.footprint.partitioned = table.flag("partitioned");
  note_problem(relation, key_problem(table));
  return relation;
}

void add_storage(Relation& relation, const Record& storage) {
  const std::string name = storage.text("sql_name");
  if (!storage.flag("logged"))
    note_problem(relation, fmt::format("is unlogged; run `ALTER TABLE {} SET LOGGED;`", name));
  if (!storage.flag("has_rows")) return;
  if (relation.footprint.partitioned)
    relation.footprint.links[storage.number<uint32_t>("member")] = storage.number<uint64_t>("link");
  // Only a table with rows remembers the default with which a column was added.
  const std::string filled = storage.text("filled_columns");
  size_t index = 0;
  for (const auto& [number, column] : relation.footprint.columns) {
    if (filled.contains(fmt::format(" {} ", number))) relation.table.columns[index].has_default = true;
    ++index;
  }
  relation.table.estimated_rows += storage.number<int64_t>("estimate");
  relation.footprint.files[storage.number<uint32_t>("member")] = storage.number<uint32_t>("relfilenode");
}

}  // namespace

std::string Relation::member_ids() const {
  std::string ids = table.id;
  for (const auto& [partition, file] : footprint.files) ids += fmt::format(",{}", partition);
  return ids;
}

Publication Publication::of(const SourceOptions& options) {
  const std::string* named = options.url.parameters.find("publication");
  return {named != nullptr ? *named : options.pipeline.slot_name(), named == nullptr};
}

Result<std::vector<SourceTable>> Catalog::read_all() {
  const std::vector<Record> names = STROM_TRY(session_.query(R"(
      SELECT c.oid, n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
      WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence <> 't'
        AND n.nspname NOT IN ('pg_catalog', 'information_schema'))"));
  std::vector<std::string> ids;
  for (const Record& name : names) {
    if (options_.selects({name.text("nspname"), name.text("relname")})) ids.push_back(name.text("oid"));
  }
  relations_.clear();
  if (!ids.empty()) STROM_TRY(load(ids));
  std::vector<SourceTable> tables;
  for (const auto& [id, relation] : relations_) {
    if (options_.selects(relation.table.name)) tables.push_back(relation.table);
  }
  std::ranges::sort(tables, {}, &SourceTable::name);
  return tables;
}

Result<const Relation*> Catalog::read(const std::string& id) {
  relations_.erase(id);
  STROM_TRY(load({id}));
  return find(id);
}

Result<const Relation*> Catalog::find(const std::string& id) const {
  const auto found = relations_.find(id);
  if (found == relations_.end()) return make_error(kTableBroken, "the source table was dropped or renamed");
  return &found->second;
}

Status Catalog::load(const std::vector<std::string>& ids) {
  const Publication publication = Publication::of(options_);
  const std::string_view schema_membership =
      session_.major_version() < 15
          ? "NULL"
          : "(SELECT s.oid FROM pg_publication_namespace s WHERE s.pnpubid = p.oid AND s.pnnspid = n.oid)";
  const std::string publishes_stored =
      publication.own && !keeps_publication_
          ? fmt::to_string(session_.major_version() >= kGeneratedColumnsVersion)
          : fmt::format("EXISTS (SELECT FROM pg_publication p WHERE pubname = {} AND {})",
                        quote_text(publication.name), kPublishesStoredSql);
  const std::vector<Record> records = STROM_TRY(session_.query(fmt::format(
      fmt::runtime(kCatalogQuery), fmt::arg("ids", fmt::to_string(fmt::join(ids, ","))),
      fmt::arg("publication", quote_text(publication.name)), fmt::arg("publishes_stored", publishes_stored),
      fmt::arg("identity_fault", identity_fault_sql(publishes_stored)),
      fmt::arg("schema_membership", schema_membership))));
  LabelHashes labels;
  std::map<std::string, Relation> loaded;
  for (const Record& record : records) {
    const std::string part = record.text("part");
    if (part == "table") loaded[record.text("id")] = make_relation(record);
    if (part == "column") STROM_TRY(add_column(loaded[record.text("id")], record, labels));
    if (part == "storage") add_storage(loaded[record.text("id")], record);
    if (part == "format") {
      uint32_t& formats = loaded[record.text("id")].footprint.formats;
      formats = crc32c(as_bytes(record.text("format")), formats);
    }
    if (part == "label") {
      std::vector<uint32_t>& hashes = labels[record.number<uint32_t>("enumtypid")];
      hashes.push_back(crc32c(as_bytes(record.text("enumlabel") + '\0'), hashes.empty() ? 0 : hashes.back()));
    }
  }
  for (auto& [id, relation] : loaded) {
    relation.table.marker = relation.footprint.to_text();
    if (std::ranges::count(relation.key, "", &Relation::KeyColumn::name) > 0) {
      note_problem(relation,
                   "has a generated column in its primary key, which the publication omits; leave it "
                   "out with --exclude");
      relation.table.key.clear();
    }
  }
  for (const Record& record : records) {
    if (record.text("part") == "storage")
      note_problem(loaded[record.text("id")], identity_problem(record, options_));
  }
  // The advice to publish a table comes last, when following it can no longer make the table's writes fail.
  for (const Record& record : records) {
    if (record.text("part") == "table")
      note_problem(loaded[record.text("id")], access_problem(record, publication));
  }
  for (auto& [id, relation] : loaded) relations_[id] = std::move(relation);
  return {};
}

Status Catalog::add_column(Relation& relation, const Record& column, const LabelHashes& labels) {
  const std::string name = column.text("attname");
  if (column.flag("omitted")) {
    relation.generated_columns.push_back(name);
    relation.footprint.generated.push_back(column.number<int32_t>("attnum"));
    return {};
  }
  const ResolvedType type =
      STROM_TRY(resolve({column.number<uint32_t>("atttypid"), column.number<int32_t>("atttypmod")}));
  if (const auto index = column.number<size_t>("key_index");
      !column.text("key_index").empty() && index < relation.key.size()) {
    relation.table.key[index] = relation.table.columns.size();
    relation.key[index] = {quote_name(name), column.text("sql_type"), column.text("operator_schema")};
  }
  relation.table.columns.push_back({name, type.mapped, column.flag("has_default")});
  const auto hashes = labels.find(type.scalar.oid);
  relation.footprint.columns[column.number<int32_t>("attnum")] = {
      .type = type.scalar,
      .label_hashes = hashes == labels.end() ? std::vector<uint32_t>() : hashes->second,
      .name_hash = static_cast<uint16_t>(crc32c(as_bytes(name))),
      .name = name};
  return {};
}

Result<model::DataType> Catalog::map_type(TypeId type) { return STROM_TRY(resolve(type)).mapped; }

Result<Catalog::ResolvedType> Catalog::resolve(TypeId type, int depth) {
  if (const auto known = types_.find(type); known != types_.end()) return known->second;
  const std::vector<Record> found = STROM_TRY(session_.query(
      fmt::format("SELECT typtype = 'd' AS is_domain, typbasetype, typtypmod, typelem, typoutput = "
                  "'array_out'::regproc AND typdelim = ',' AS is_array FROM pg_type WHERE oid = {}",
                  type.oid)));
  ResolvedType resolved{type, scalar_type(type)};
  if (found.empty() || depth == kMaxTypeDepth) return resolved;
  const Record& entry = found.front();
  if (entry.flag("is_domain")) {
    resolved = STROM_TRY(
        resolve({entry.number<uint32_t>("typbasetype"), entry.number<int32_t>("typtypmod")}, depth + 1));
  } else if (entry.flag("is_array")) {
    const ResolvedType element =
        STROM_TRY(resolve({entry.number<uint32_t>("typelem"), type.modifier}, depth + 1));
    if (!element.mapped.is_nested()) resolved = {element.scalar, model::DataType::array(element.mapped)};
  }
  return types_[type] = resolved;
}

Result<bool> Catalog::check_new_partition(const Relation& relation, uint32_t partition) {
  // A table's first file is named by its OID, and attaching the table writes its row of pg_class.
  const Record added = STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT {0}::regclass AS sql_name, has_table_privilege({0}, 'SELECT') AS may_read, EXISTS (
          SELECT FROM pg_class c JOIN pg_inherits h ON h.inhrelid = c.oid
          WHERE c.oid = {0} AND c.relfilenode <> c.oid AND c.xmin <> h.xmin) AS rewritten)",
                                                                partition)));
  const std::string name = added.text("sql_name");
  // The stream lacks the rows that are as old as the newest link between the partition and the table.
  const std::vector<Record> older =
      STROM_TRY(session_.query(fmt::format(R"(
      SELECT FROM {0} WHERE tableoid = {1} AND age(xmin) >= (
          SELECT min(age(h.xmin)) FROM pg_inherits h JOIN pg_partition_ancestors({1}) a ON a = h.inhrelid)
      LIMIT 1)",
                                           added.flag("may_read") ? name : relation.sql_name, partition)));
  if (!older.empty()) return make_error(kTableBroken, "partition {} was attached with rows", name);
  return added.flag("rewritten");
}

Result<std::string> Catalog::verify(const std::string& id, const std::string& earlier_marker) {
  const Relation* relation = STROM_TRY(find(id));
  const Footprint earlier = STROM_TRY(Footprint::parse(earlier_marker));
  std::string reason = STROM_TRY(relation->footprint.check_follows(earlier));
  for (const auto& [partition, file] : relation->footprint.files) {
    if (!earlier.files.contains(partition) && STROM_TRY(check_new_partition(*relation, partition)))
      reason = "a new partition of the source table was truncated or rewritten";
  }
  return reason;
}

}  // namespace strom::ingest::postgres

#include "sql/pg_catalog/cluster_objects.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "async/join.h"
#include "base/crc32c.h"
#include "client/own_rights.h"
#include "client/table_outlines.h"
#include "client/views.h"
#include "pgwire/logical_values.h"
#include "rpc/table_outline.h"
#include "sql/pg_catalog/names.h"
#include "sql/postgres/expression.h"

namespace strom::sql {

namespace {

constexpr pgwire::Oid kHashedOids = pgwire::kFirstHashedOid - 1'000'000;  // The rest is for collisions.
constexpr size_t kDatabasesAtOnce = 16;

struct DatabaseContents {
  std::vector<proto::PbTableOutline> tables;
  std::vector<model::NamedView> views;
};

pgwire::Oid hashed_oid(std::string_view name) {
  return pgwire::kFirstHashedOid + (crc32c(as_bytes(name)) % kHashedOids);
}

pgwire::Oid unused_oid(std::string_view name, std::set<pgwire::Oid>& taken) {
  pgwire::Oid oid = hashed_oid(name);
  while (!taken.insert(oid).second) ++oid;
  return oid;
}

// The database may have been dropped, or the right to describe it revoked, since it was listed.
bool is_out_of_sight(const Error& error) {
  return error.code == ErrorCode::kDatabaseNotExist || error.code == ErrorCode::kAuthorization;
}

async::Task<Result<DatabaseContents>> list_contents(client::Connection& connection, std::string database,
                                                    bool with_columns, async::Deadline deadline) {
  DatabaseContents contents;
  contents.tables =
      STROM_CO_TRY(co_await client::list_table_outlines(connection, database, with_columns, deadline));
  contents.views = STROM_CO_TRY(co_await client::list_views(connection, database, deadline));
  co_return contents;
}

// The source's table is SCHEMA.TABLE. Returns no schema for its default one.
std::pair<std::string, std::string> source_name_of(const proto::PbTableOutline& table) {
  const std::string& name = table.source_name();
  const size_t dot = name.find('.');
  if (dot == std::string::npos) return {"", table.name()};
  return {model::has_target_stem(table.name(), name) ? name.substr(0, dot) : "", name.substr(dot + 1)};
}

// Without a schema for it, an enum is text.
pgwire::Type outlined_port_type(const PgSchema* schema, const proto::PbTableOutline& table,
                                const proto::PbColumnOutline& column, PgRelations& relations) {
  using Logical = model::LogicalType::Kind;
  const auto logical =
      column.has_logical_type() ? model::LogicalType::parse_json(column.logical_type()) : Error{};
  if (!logical.ok()) return pgwire::type_of(rpc::outlined_type(column));
  const bool is_array = column.array_depth() > 0;
  if (logical->kind == Logical::kEnum && logical->collation.empty() && schema != nullptr) {
    const std::string name = logical->name == "enum" ? table.name() + "_" + column.name() : logical->name;
    return {relations.add_enum({0, *schema, name, logical->source_labels()}) + (is_array ? 1 : 0)};
  }
  const pgwire::Oid scalar = pgwire::source_oid(*logical);
  return {is_array ? pgwire::array_of(scalar) : scalar, logical->length > 0 ? logical->length + 4 : -1};
}

std::vector<PgColumn> columns_of_outline(const PgSchema* schema, const proto::PbTableOutline& table,
                                         PgRelations& relations) {
  std::vector<PgColumn> columns;
  columns.reserve(static_cast<size_t>(table.columns_size()));
  for (const proto::PbColumnOutline& column : table.columns()) {
    columns.push_back({column.name(), outlined_port_type(schema, table, column, relations),
                       !column.nullable(), column.auto_increment(),
                       column.has_comment() ? std::optional(column.comment()) : std::nullopt});
  }
  return columns;
}

PgRelation index_of_table(const PgRelation& table, std::string name,
                          const google::protobuf::RepeatedField<int32_t>& positions) {
  PgRelation index{.oid = hashed_oid(fmt::format("{}.{}", table.oid, name)),
                   .schema = table.schema,
                   .name = std::move(name),
                   .kind = 'i',
                   .column_count = positions.size(),
                   .table = table.oid};
  for (const int32_t position : positions) {
    index.key.push_back(position + 1);
    if (const auto at = static_cast<size_t>(position); at < table.columns.size())
      index.columns.push_back({table.columns[at].name, table.columns[at].type});
  }
  return index;
}

// Returns the table's indexes. They are added last, so that a table keeps its name if an index has it too.
// Only the connection's database has `of_source`.
std::vector<PgRelation> add_outlined_table(const PgSchema& database, const std::vector<PgSchema>* of_source,
                                           const proto::PbTableOutline& outline, PgRelations& relations) {
  const auto [source_schema, source_table] = source_name_of(outline);
  const bool is_moved =
      of_source != nullptr && std::ranges::count(*of_source, source_schema, &PgSchema::name) > 0;
  const PgSchema& schema =
      is_moved ? *std::ranges::find(*of_source, source_schema, &PgSchema::name) : database;
  relations.add({.oid = pgwire::oid_of_table(model::TableId(outline.table_id())),
                 .schema = schema,
                 .name = is_moved ? source_table : outline.name(),
                 .column_count = outline.column_count(),
                 .columns = columns_of_outline(of_source != nullptr ? &schema : nullptr, outline, relations),
                 .comment = outline.has_comment() ? std::optional(outline.comment()) : std::nullopt,
                 .readable = !outline.read_denied(),
                 .has_index = outline.primary_key_size() > 0});
  relations.add_name(database.name, outline.name());
  const PgRelation& table = relations.all().back();
  std::vector<PgRelation> indexes;
  if (table.has_index) {
    indexes.push_back(index_of_table(table, table.name + "_pkey", outline.primary_key()));
    indexes.back().oid = table.oid + 1;
    indexes.back().is_primary = true;
  }
  for (const proto::PbIndexOutline& index : outline.indexes())
    indexes.push_back(index_of_table(table, index.name(), index.columns()));
  return indexes;
}

pgwire::Type view_column_type(std::string_view duckdb_name) {
  const auto type = postgres::SqlType::of_duckdb(duckdb_name);
  if (type.is_nested()) return {pgwire::oid::kJson};
  if (!pgwire::is_supported(type.oid)) return {pgwire::oid::kText};
  return {type.oid, type.is_declared ? pgwire::numeric_modifier(type.precision, type.scale) : -1};
}

PgRelation relation_of_view(const PgSchema& schema, const model::NamedView& named) {
  PgRelation view{.oid = hashed_oid(schema.name + "." + named.path.table),
                  .schema = schema,
                  .name = named.path.table,
                  .kind = 'v',
                  .query = named.view.query};
  for (const model::StoredView::Column& column : named.view.visible_columns())
    view.columns.push_back({column.name, view_column_type(column.type)});
  view.column_count = static_cast<int32_t>(view.columns.size());
  std::vector<std::string> aliases = named.view.aliases;
  for (std::string& alias : aliases) alias = pg_identifier(alias);
  if (!aliases.empty()) {
    view.query = fmt::format("SELECT * FROM ({}\n) AS {}({})", named.view.query, pg_identifier(view.name),
                             fmt::join(aliases, ", "));
  }
  return view;
}

}  // namespace

Result<PgRelations> ClusterObjects::fetch_relations(std::vector<PgSchema> schemas, bool with_columns) {
  std::vector<PgSchema> of_source;
  std::ranges::copy_if(schemas, std::back_inserter(of_source), &PgSchema::is_of_source);
  std::erase_if(schemas, [](const PgSchema& schema) {
    return schema.oid < pgwire::kFirstHashedOid || schema.is_of_source;
  });
  auto listed = source_.ask([&](client::Admin&, async::Deadline until) {
    return async::for_each(source_.connection.loop(), schemas, kDatabasesAtOnce,
                           [this, with_columns, until](const PgSchema& schema) {
                             return list_contents(source_.connection, schema.name, with_columns, until);
                           });
  });
  std::vector<model::NamedView*> views;
  std::map<model::TablePath, size_t> versions;
  for (size_t i = 0; i < schemas.size(); ++i) {
    if (!listed[i].ok() && !is_out_of_sight(listed[i].error())) return listed[i].error();
    if (!listed[i].ok()) listed[i] = DatabaseContents();
    for (model::NamedView& view : listed[i]->views) views.push_back(&view);
  }
  for (size_t i = 0; with_columns && !views.empty() && i < schemas.size(); ++i) {
    for (const proto::PbTableOutline& table : listed[i]->tables)
      versions[{schemas[i].name, table.name()}] = std::hash<std::string>()(table.SerializeAsString());
  }
  if (with_columns) view_types_.update(catalog_.expander(), views, std::move(versions));
  PgRelations relations;
  std::vector<PgRelation> indexes;
  for (size_t i = 0; i < schemas.size(); ++i) {
    for (const proto::PbTableOutline& table : listed[i]->tables)
      std::ranges::move(
          add_outlined_table(schemas[i], schemas[i].name == public_ ? &of_source : nullptr, table, relations),
          std::back_inserter(indexes));
    for (const model::NamedView& view : listed[i]->views) relations.add(relation_of_view(schemas[i], view));
  }
  for (PgRelation& index : indexes) relations.add(std::move(index));
  return relations;
}

void PgRelations::add(PgRelation relation) {
  while (!by_oid_.emplace(relation.oid, all_.size()).second) ++relation.oid;
  by_name_.emplace(std::pair(relation.schema.name, relation.name), all_.size());
  all_.push_back(std::move(relation));
}

pgwire::Oid PgRelations::add_enum(PgEnum type) {
  type.oid = hashed_oid(fmt::format("{}.{} type", type.schema.name, type.name)) & ~pgwire::Oid{1};
  for (auto known = enums_.begin();
       (known = std::ranges::find(enums_, type.oid, &PgEnum::oid)) != enums_.end(); type.oid += 2) {
    if (known->schema.oid != type.schema.oid || known->name != type.name) continue;
    const auto has_all = [](const PgEnum& one, const PgEnum& other) {
      return std::ranges::all_of(
          other.labels, [&](const std::string& label) { return std::ranges::count(one.labels, label) > 0; });
    };
    if (!has_all(*known, type) && !has_all(type, *known))
      return add_enum({0, type.schema, type.name + "_", type.labels, type.source_name});
    // A table learns of a new label before the others do.
    if (known->labels.size() < type.labels.size()) known->labels = std::move(type.labels);
    return known->oid;
  }
  return enums_.emplace_back(std::move(type)).oid;
}

const PgRelation* PgRelations::find(pgwire::Oid oid) const {
  const auto found = by_oid_.find(oid);
  return found == by_oid_.end() ? nullptr : &all_[found->second];
}

const PgRelation* PgRelations::find(const std::string& schema, const std::string& name) const {
  const auto found = by_name_.find(std::pair(schema, name));
  return found == by_name_.end() ? nullptr : &all_[found->second];
}

void ClusterObjects::begin_request(const pgwire::WorkerRequest& request) {
  const std::lock_guard lock(mutex_);
  user_ = request.user;
  database_ = request.database;
  search_path_ = request.search_path;
  settings_ = request.settings;
  schemas_.reset();
  roles_.reset();
  without_columns_.reset();
  with_columns_.reset();
  enums_.reset();
  statements_.reset();
  public_ = request.public_schema;
  selects_public_ = false;
  selects_own_name_ = false;
  has_source_types_ = false;
}

// The name is a constant, an element of an array, or a pattern as psql and pg_dump write it.
void ClusterObjects::note_schema_filter(std::string_view sql) {
  const auto has = [&](std::string_view name) {
    return sql.contains(fmt::format("'{}'", name)) || sql.contains(fmt::format("({})", name));
  };
  selects_public_ = selects_public_ || has("public");
  selects_own_name_ = selects_own_name_ || has(public_);
}

std::string ClusterObjects::shown_name(const PgSchema& schema) const {
  return selects_public_ && !selects_own_name_ && schema.name == public_ ? "public" : schema.name;
}

Result<const std::vector<client::StatementInfo>*> ClusterObjects::statements() {
  const std::lock_guard lock(mutex_);
  if (statements_) return &std::as_const(*statements_);
  client::StatementList list = STROM_TRY(source_.ask([&](client::Admin&, async::Deadline until) {
    return client::list_statements(source_.connection, true, until);
  }));
  for (const std::string& warning : list.warnings) catalog_.warn(warning);
  return &std::as_const(statements_.emplace(std::move(list.statements)));
}

Result<bool> ClusterObjects::cancel(int32_t id, bool end_session) const {
  return source_.ask([&](client::Admin&, async::Deadline until) {
    return client::cancel_statement(source_.connection, id, end_session, until);
  });
}

Result<const std::vector<PgSchema>*> ClusterObjects::schemas() {
  const std::lock_guard lock(mutex_);
  if (schemas_) return &std::as_const(*schemas_);
  const std::vector<std::string> databases =
      STROM_TRY(source_.ask([&](client::Admin&, async::Deadline until) {
        return client::visible_databases(source_.connection, until);
      }));
  std::vector<PgSchema> all{{kPgCatalogOid, "pg_catalog"}, {kInformationSchemaOid, "information_schema"}};
  std::set<pgwire::Oid> taken;
  for (const std::string& name : databases) {
    if (name != all[0].name && name != all[1].name) all.push_back({unused_oid(name, taken), name});
  }
  auto own = source_.ask([&](client::Admin&, async::Deadline until) {
    return client::list_table_outlines(source_.connection, public_, false, until);
  });
  if (!own.ok() && !is_out_of_sight(own.error()) && std::ranges::count(databases, public_) > 0)
    return own.error();
  for (size_t i = 0; own.ok() && i < own->size(); ++i) {
    has_source_types_ = has_source_types_ || (*own)[i].has_source_name();
    const std::string name = source_name_of((*own)[i]).first;
    if (!name.empty() && std::ranges::count(all, name, &PgSchema::name) == 0)
      all.push_back({unused_oid(name, taken), name, true});
  }
  return &std::as_const(schemas_.emplace(std::move(all)));
}

Result<const std::vector<PgRole>*> ClusterObjects::roles() {
  const std::lock_guard lock(mutex_);
  if (roles_) return &std::as_const(*roles_);
  auto listed = source_.ask(&client::Admin::list_users);
  const bool withheld = listed.code() == ErrorCode::kAuthorization ||
                        listed.code() == ErrorCode::kUnsupportedVersion ||
                        listed.code() == ErrorCode::kSecurityDisabled;
  if (!listed.ok() && !withheld) return listed.error();
  std::vector<client::UserInfo> users = withheld ? std::vector<client::UserInfo>() : *std::move(listed);
  if (std::ranges::count(users, user_, &client::UserInfo::name) == 0) users.push_back({.name = user_});
  std::vector<PgRole> all{{kOwnerOid, std::string(kOwnerName), false, false}};
  std::set<pgwire::Oid> taken;
  for (const client::UserInfo& user : users) {
    if (user.name == kOwnerName) {
      all.front() = {kOwnerOid, user.name, user.super_user};
    } else {
      all.push_back({unused_oid(user.name, taken), user.name, user.super_user});
    }
  }
  return &std::as_const(roles_.emplace(std::move(all)));
}

Result<const std::vector<PgEnum>*> ClusterObjects::enums() {
  static const std::vector<PgEnum> kNone;
  const std::lock_guard lock(mutex_);
  std::vector<PgSchema> own = *STROM_TRY(schemas());
  if (!has_source_types_) return &kNone;
  std::erase_if(own,
                [this](const PgSchema& schema) { return !schema.is_of_source && schema.name != public_; });
  if (!enums_) enums_ = STROM_TRY(fetch_relations(std::move(own), true)).enums();
  return &std::as_const(*enums_);
}

Result<const PgRelations*> ClusterObjects::relations(bool with_columns) {
  const std::lock_guard lock(mutex_);
  std::optional<PgRelations>& kept = with_columns || with_columns_ ? with_columns_ : without_columns_;
  if (kept) return &std::as_const(*kept);
  const std::vector<PgSchema>* all = STROM_TRY(schemas());
  PgRelations fetched = STROM_TRY(fetch_relations(*all, with_columns));
  return &std::as_const(kept.emplace(std::move(fetched)));
}

}  // namespace strom::sql

#include "admin/lake_engines.h"

#include <algorithm>

#include "admin/store_logins.h"
#include "base/object_stores.h"
#include "model/lake_layout.h"
#include "model/lake_path.h"
#include "model/lake_vectors.h"
#include "model/lake_warnings.h"
#include "model/store_settings.h"

namespace strom::admin {

using model::LakeFormat;
using model::Properties;

namespace {

constexpr std::string_view kLoginPlaceholder = "<user>:<password>";

// Python and ClickHouse have the same escapes in strings.
std::string escaped_string(std::string_view text, char quote = '"') {
  std::string result(1, quote);
  for (const char c : text) {
    if (c == quote || c == '\\') result += '\\';
    result +=
        static_cast<uint8_t>(c) < ' ' ? fmt::format("\\x{:02x}", static_cast<int>(c)) : std::string(1, c);
  }
  return result + quote;
}

std::string python_dictionary(const Properties& entries) {
  std::string text = "{\n";
  for (const auto& [key, value] : entries)
    text += fmt::format("    {}: {},\n", escaped_string(key), escaped_string(value));
  return text + "}";
}

// Names hold only letters, digits, '_' and '-', and URLs no quote, so both need quotes but no escapes.
EngineSnippet spark_snippet(const model::TablePath& path, Properties settings, const Properties& catalog) {
  for (const auto& [key, value] : catalog) settings.set("spark.sql.catalog.strom." + key, value);
  return {"Spark", "python",
          fmt::format("from pyspark.sql import SparkSession\n"
                      "spark = SparkSession.builder.config(map={}).getOrCreate()\n"
                      "rows = spark.table(\"strom.`{}`.`{}`\").limit(10)\n"
                      "rows.show()\n",
                      python_dictionary(settings), path.database, path.table)};
}

EngineSnippet duckdb_snippet(const model::TablePath& path, const CatalogEndpoint& catalog,
                             const std::string& login) {
  return {"DuckDB", "sql",
          fmt::format("INSTALL iceberg;\n{}"
                      "ATTACH 'strom' AS strom (TYPE iceberg, ENDPOINT '{}',\n    {}{});\n"
                      "SELECT * FROM strom.\"{}\".\"{}\" LIMIT 10;\n",
                      login, catalog.url,
                      catalog.needs_login ? "CLIENT_ID '<user>', CLIENT_SECRET '<password>'"
                                          : "AUTHORIZATION_TYPE 'none'",
                      login.empty() ? "" : ", ACCESS_DELEGATION_MODE 'none'", path.database, path.table)};
}

EngineSnippet pyiceberg_snippet(const model::TablePath& path, const Properties& options) {
  return {"pyiceberg", "python",
          fmt::format("from pyiceberg.catalog import load_catalog\n"
                      "catalog = load_catalog(\"strom\", **{})\n"
                      "rows = catalog.load_table(\"{}\").scan(limit=10).to_arrow()\n"
                      "print(rows)\n",
                      python_dictionary(options), path)};
}

EngineSnippet clickhouse_snippet(const model::TablePath& path, const CatalogEndpoint& catalog, bool on_s3) {
  std::string settings = "catalog_type = 'rest', warehouse = 'strom'";
  if (catalog.needs_login) settings += fmt::format(", catalog_credential = '{}'", kLoginPlaceholder);
  if (!on_s3) settings += ", vended_credentials = false";
  return {"ClickHouse", "sql",
          fmt::format("SET allow_experimental_database_iceberg = 1;\n"
                      "CREATE DATABASE strom ENGINE = DataLakeCatalog('{}')\n    SETTINGS {};\n"
                      "SELECT * FROM strom.`{}` LIMIT 10;\n",
                      catalog.url, settings, path)};
}

// What the server reports of a table's warehouse, without secrets.
struct ReportedWarehouse {
  std::string location;
  Properties store;

  static ReportedWarehouse of(const model::TableInfo& table) {
    const LakeFormat format = *table.options.lake_format;
    const Properties options = model::with_reported_catalog(table.properties, format, {});
    std::string location = setting_or(model::catalog_settings(options, format), "warehouse");
    if (location.starts_with("s3a:")) location.replace(0, 3, "s3");
    if (location.starts_with("file:/")) location.replace(0, location.find_first_not_of('/', 5), "/");
    return {location.substr(0, location.find_last_not_of('/') + 1), model::store_settings(options, format)};
  }

  bool on_s3() const { return location.starts_with("s3://"); }
  bool is_in_other_store() const { return !on_s3() && is_object_uri(location); }
  std::string region() const { return setting_or(store, "s3.region", "us-east-1"); }
  std::string endpoint() const {
    std::string url = setting_or(store, "s3.endpoint", fmt::format("s3.{}.amazonaws.com", region()));
    if (url.ends_with('/')) url.pop_back();
    return url.contains("://") ? url : "https://" + url;
  }
  std::string local_note() const {
    return fmt::format("The engine must be able to open {} under that path.", location);
  }
  std::string other_store_note() const {
    return fmt::format("Other engines are left out: Strom has no settings for them on {}.",
                       object_store(store_kind_of(location).value_or(StoreKind::kS3)).name);
  }
};

Properties with_settings(Properties options, const Properties& more) {
  for (const auto& [key, value] : more) options.set(key, value);
  return options;
}

// `bundle` has the client of the object store, if there is one.
Properties iceberg_spark_settings(std::string_view bundle) {
  std::string packages = "org.apache.iceberg:iceberg-spark-runtime-4.0_2.13:1.10.1";
  if (!bundle.empty()) packages += fmt::format(",org.apache.iceberg:{}:1.10.1", bundle);
  return {{"spark.jars.packages", packages},
          {"spark.sql.catalog.strom", "org.apache.iceberg.spark.SparkCatalog"},
          // Every query renews a cached table, so a busy session would never see a newer snapshot.
          {"spark.sql.catalog.strom.cache-enabled", "false"}};
}

void add_other_store_snippets(LakeEngines& engines, const model::TablePath& path,
                              const CatalogEndpoint& catalog, const Properties& options,
                              const ReportedWarehouse& warehouse) {
  const StoreLogins logins = store_logins(warehouse.location, warehouse.store);
  if (!logins.duckdb.empty()) engines.snippets.push_back(duckdb_snippet(path, catalog, logins.duckdb));
  if (!logins.pyiceberg.empty())
    engines.snippets.push_back(pyiceberg_snippet(path, with_settings(options, logins.pyiceberg)));
  engines.snippets.push_back(spark_snippet(path, iceberg_spark_settings(logins.iceberg_package),
                                           with_settings(options, logins.spark_iceberg)));
  engines.notes.push_back(logins.note);
  if (store_kind_of(warehouse.location) == StoreKind::kAzure)
    engines.notes.emplace_back("pyiceberg needs the package adlfs.");
  engines.notes.push_back(warehouse.other_store_note());
}

LakeEngines iceberg_engines(const model::TableInfo& table, const CatalogEndpoint& catalog) {
  if (const Status served = check_in_catalog(table); !served.ok())
    return {.notes = {fmt::format("The {}.", served.error().message)}};
  if (catalog.url.empty()) {
    return {.notes = {"The coordinator serves no Iceberg catalog. It needs strom.http.listen and "
                      "strom.http.api.enabled; or pass another server's with --catalog-url."}};
  }
  const auto warehouse = ReportedWarehouse::of(table);
  Properties options{{"type", "rest"}, {"uri", catalog.url}};
  LakeEngines engines;
  if (catalog.needs_login) {
    options.set("oauth2-server-uri", catalog.url + "/v1/oauth/tokens");
    options.set("credential", kLoginPlaceholder);
    engines.notes.emplace_back("Replace <user> and <password> with a Strom login that may READ the table.");
  }
  if (warehouse.is_in_other_store()) {
    add_other_store_snippets(engines, table.path, catalog, options, warehouse);
    return engines;
  }
  if (!warehouse.on_s3()) engines.notes.push_back(warehouse.local_note());
  const Properties spark = iceberg_spark_settings(warehouse.on_s3() ? "iceberg-aws-bundle" : "");
  engines.snippets = {duckdb_snippet(table.path, catalog, ""), pyiceberg_snippet(table.path, options),
                      spark_snippet(table.path, spark, options)};
  if (table.has_primary_key() && model::wants_iceberg_version_3(table.custom_properties)) {
    engines.notes.emplace_back("ClickHouse is left out: it cannot read deletion vectors.");
  } else {
    engines.snippets.push_back(clickhouse_snippet(table.path, catalog, warehouse.on_s3()));
  }
  return engines;
}

EngineSnippet pypaimon_snippet(const model::TablePath& path, const ReportedWarehouse& warehouse) {
  Properties options = with_settings({{"warehouse", warehouse.location}},
                                     store_logins(warehouse.location, warehouse.store).pypaimon);
  if (warehouse.on_s3()) {
    options.set("fs.s3.endpoint", warehouse.endpoint());
    options.set("fs.s3.region", warehouse.region());
    options.set("fs.s3.path.style.access", setting_or(warehouse.store, "s3.path-style-access", "false"));
    options.set("fs.s3.accessKeyId", "<access-key>");
    options.set("fs.s3.accessKeySecret", "<secret-key>");
  }
  return {"pypaimon", "python",
          fmt::format("from pypaimon import CatalogFactory\n"
                      "catalog = CatalogFactory.create({})\n"
                      "builder = catalog.get_table(\"{}\").new_read_builder().with_limit(10)\n"
                      "rows = builder.new_read().to_arrow(builder.new_scan().plan().splits())\n"
                      "print(rows)\n",
                      python_dictionary(options), path)};
}

EngineSnippet paimon_spark_snippet(const model::TablePath& path, const ReportedWarehouse& warehouse) {
  const StoreLogins logins = store_logins(warehouse.location, warehouse.store);
  Properties options = with_settings({{"warehouse", warehouse.location}}, logins.spark_paimon);
  std::string packages = "org.apache.paimon:paimon-spark-4.0_2.13:1.4.2";
  if (warehouse.is_in_other_store())
    packages += fmt::format(",org.apache.paimon:{}:1.4.2", logins.paimon_package);
  if (warehouse.on_s3()) {
    packages += ",org.apache.paimon:paimon-s3:1.4.2";
    options.set("s3.endpoint", warehouse.endpoint());
    options.set("s3.path.style.access", setting_or(warehouse.store, "s3.path-style-access", "false"));
    options.set("s3.access-key", "<access-key>");
    options.set("s3.secret-key", "<secret-key>");
  }
  // Otherwise Paimon creates a database `default` in the warehouse.
  options.set("defaultDatabase", path.database);
  return spark_snippet(
      path,
      {{"spark.jars.packages", packages},
       {"spark.sql.extensions", "org.apache.paimon.spark.extensions.PaimonSparkSessionExtensions"},
       {"spark.sql.catalog.strom", "org.apache.paimon.spark.SparkCatalog"}},
      options);
}

EngineSnippet paimon_clickhouse_snippet(const model::TablePath& path, const ReportedWarehouse& warehouse) {
  const std::string directory = fmt::format("{}/{}.db/{}", warehouse.location, path.database, path.table);
  const std::string source =
      warehouse.on_s3()
          ? fmt::format(
                "paimonS3({}, '<access-key>', '<secret-key>')",
                escaped_string(warehouse.endpoint() + directory.substr(directory.find('/') + 1), '\''))
          : fmt::format("paimonLocal({})", escaped_string(directory, '\''));
  return {"ClickHouse", "sql", fmt::format("SELECT * FROM {} LIMIT 10;\n", source)};
}

LakeEngines paimon_engines(const model::TableInfo& table) {
  const model::TablePath path = model::lake_path(table.path, table.properties);
  if (setting_or(table.properties, "table.datalake.paimon.metastore", "filesystem") != "filesystem")
    return {.notes = {"The table is in an outside Paimon catalog; attach engines to that one."}};
  if (!path.validate().ok())
    return {.notes = {"There are no snippets for a lake table whose name has special characters."}};
  const auto warehouse = ReportedWarehouse::of(table);
  LakeEngines engines{{pypaimon_snippet(path, warehouse), paimon_spark_snippet(path, warehouse)}};
  if (warehouse.is_in_other_store()) {
    const StoreLogins logins = store_logins(warehouse.location, warehouse.store);
    if (logins.pypaimon.empty()) engines.snippets.erase(engines.snippets.begin());
    engines.notes = {logins.note, warehouse.other_store_note()};
    return engines;
  }
  engines.notes.push_back(
      warehouse.on_s3() ? "Replace <access-key> and <secret-key> with S3 keys that can read the warehouse."
                        : warehouse.local_note());
  if (table.has_primary_key() || table.schema_id.value > 1 ||
      model::has_paimon_vectors(table.custom_properties)) {
    engines.notes.emplace_back(
        "ClickHouse is left out: it can misread Paimon tables with a primary key, changed columns or "
        "deletion vectors.");
  } else {
    engines.snippets.push_back(paimon_clickhouse_snippet(path, warehouse));
  }
  engines.notes.emplace_back("DuckDB can query the Arrow table that pypaimon returns.");
  return engines;
}

}  // namespace

Status check_in_catalog(const model::TableInfo& table) {
  const auto absent = [&table](std::string_view reason) {
    return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} is not in Strom's Iceberg catalog: {}",
                      table.path, reason);
  };
  if (!table.options.lake_enabled || !table.options.lake_format)
    return absent("it needs table.datalake.enabled=true and table.datalake.format=iceberg");
  if (table.options.lake_format != LakeFormat::kIceberg) {
    return absent(fmt::format("its lake format is {}; read it by path, which `strom lake status {}` shows",
                              to_string(*table.options.lake_format), table.path));
  }
  const std::string kind = setting_or(table.properties, "table.datalake.iceberg.catalog-impl",
                                      to_lower(setting_or(table.properties, "table.datalake.iceberg.type")));
  if (kind == "hadoop" || kind == "org.apache.iceberg.hadoop.HadoopCatalog") return {};
  std::string selection;
  for (const char* option : {"warehouse", "prefix"}) {
    const std::string value = setting_or(table.properties, fmt::format("table.datalake.iceberg.{}", option));
    if (!value.empty())
      selection += fmt::format(" {} {}={}", selection.empty() ? "with" : "and", option, value);
  }
  return absent(fmt::format("it is in an outside catalog ({}); attach engines to that one{}",
                            setting_or(table.properties, "table.datalake.iceberg.uri", kind), selection));
}

Result<std::string> parse_catalog_url(std::string_view text) {
  constexpr size_t kMaxUrlBytes = 2048;
  const auto is_allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || std::string_view("-._~:/[]%").contains(c);
  };
  text = text.substr(0, text.find_last_not_of('/') + 1);
  if ((text.starts_with("http://") || text.starts_with("https://")) && text.size() <= kMaxUrlBytes &&
      std::ranges::all_of(text, is_allowed))
    return std::string(text);
  return Error{ErrorCode::kInvalidConfig,
               "invalid catalog URL; expected http[s]://HOST[:PORT]/iceberg, without a login or a query"};
}

LakeEngines lake_engines(const model::TableInfo& table, const CatalogEndpoint& catalog) {
  const bool paimon = table.options.lake_enabled && table.options.lake_format == LakeFormat::kPaimon;
  LakeEngines engines = paimon ? paimon_engines(table) : iceberg_engines(table, catalog);
  for (const std::string& warning : model::connector_warnings(table.descriptor()))
    engines.notes.push_back(fmt::format("Warning: {}.", warning));
  return engines;
}

text::Json lake_engines_json(const LakeEngines& engines) {
  text::Json list = text::Json::array();
  for (const EngineSnippet& snippet : engines.snippets)
    list.push_back({{"engine", snippet.engine}, {"language", snippet.language}, {"code", snippet.code}});
  return {{"snippets", std::move(list)}, {"notes", engines.notes}};
}

}  // namespace strom::admin

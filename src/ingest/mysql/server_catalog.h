// ServerCatalog: tables, columns and character sets, from information_schema. Lives on: the driver's thread.
#pragma once

#include <set>

#include "ingest/excluded_tables.h"
#include "ingest/mysql/catalog_table.h"
#include "ingest/mysql/dependencies.h"

namespace strom::ingest::mysql {

class ServerCatalog final : public Catalog {
 public:
  ServerCatalog(Connection& connection, const Settings& settings)
      : connection_(connection), settings_(settings) {}

  // Must precede the other calls.
  Status load();
  Result<std::vector<CatalogTable>> selected_tables();
  // Returns all tables that the last selected_tables() saw, selected or not, if the pipeline excludes
  // anything.
  std::vector<ListedTable> take_listing() { return std::exchange(listing_, {}); }
  // Fails with kTableBroken if it does not exist. The caller holds a lock that keeps DDL out.
  Result<CatalogTable> table(const SourceName& name);
  Dependencies& dependencies() { return *dependencies_; }
  bool logs_cascades() const { return logs_cascades_; }

  Result<Charset*> charset(uint64_t collation) override;
  Result<SourceName> normalize(SourceName name) override;
  bool selects(const SourceName& name) const override;
  std::vector<SourceName> known_tables(const std::string& database) const override;
  Result<std::vector<CatalogColumn>> columns(const SourceName& name) override;
  bool covers(const std::string& database) const override;
  const model::PipelineRules& rules() const override { return settings_.rules; }
  bool had_same_columns(const SourceName& name, LogPosition position) const override;
  bool uses_other_key(const SourceName& name) const override {
    return known_.contains(name) && known_.at(name).other_key;
  }
  bool misses_cascades() const override {
    return !logs_cascades_ && settings_.cascades != CascadeMode::kIgnore;
  }
  Result<std::span<const ForeignKey>> cascading_keys(const SourceName& parent) override;
  Result<TableTraits> traits(const SourceName& name) override { return dependencies_->traits(name); }
  LogPosition dependencies_read_at() const override { return dependencies_->read_at(); }
  void forget_dependencies(const std::vector<SourceName>& tables) override { dependencies_->forget(tables); }

 private:
  struct KnownColumns {
    size_t hash = 0;
    LogPosition since = 0;  // the end of the binlog after the first reading with this hash
    bool other_key = false;
  };

  std::string scope() const;
  void remember(const std::vector<CatalogTable>& tables);
  Result<std::vector<CatalogTable>> read_tables(const std::string& condition);
  Result<CatalogColumn> parse_column(std::span<const std::string> cells);
  Result<Charset::Page> read_page(const std::string& charset, std::string_view prefix);

  Connection& connection_;
  const Settings& settings_;
  bool ignores_case_ = false;
  bool logs_cascades_ = false;
  std::string database_;  // of the URL
  std::map<std::string, Charset> charsets_;
  std::map<uint64_t, Charset*> collations_;
  std::map<SourceName, KnownColumns> known_;
  std::vector<ListedTable> listing_;
  std::set<std::string> last_outline_;
  std::optional<Dependencies> dependencies_;
};

}  // namespace strom::ingest::mysql

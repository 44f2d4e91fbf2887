#include "admin/table_change.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "admin/property_hints.h"
#include "admin/replacement_notices.h"
#include "model/lake_layout.h"
#include "model/lake_warnings.h"
#include "model/schema_mapping.h"

namespace strom::admin {

using async::Task;

namespace {

class AlterSteps {
 public:
  AlterSteps(client::Connection& connection, model::TablePath path, TableChange change,
             std::vector<std::string>& warnings, async::Deadline deadline)
      : connection_(connection),
        admin_(connection),
        path_(std::move(path)),
        change_(std::move(change)),
        warnings_(warnings),
        deadline_(deadline) {}

  // Columns go first, since they are refused more often.
  Task<Status> run() {
    STROM_CO_TRY(co_await alter_columns());
    const bool properties_first = co_await sets_properties_before_buckets();
    if (properties_first) STROM_CO_TRY(co_await alter_properties());
    STROM_CO_TRY(co_await alter_buckets());
    if (!properties_first) STROM_CO_TRY(co_await alter_properties());
    co_return Status();
  }

  const std::vector<std::string_view>& applied() const { return applied_; }

 private:
  const client::PropertyChange* find_property(std::string_view key) const {
    const auto found = std::ranges::find(change_.properties, key, &client::PropertyChange::key);
    return found == change_.properties.end() ? nullptr : &*found;
  }

  Task<Status> alter_columns() {
    if (change_.columns.empty()) co_return Status();
    if (const auto* opt_in = find_property(model::kLayoutChangesKey); opt_in != nullptr && opt_in->value) {
      STROM_CO_TRY(co_await admin_.alter_table(path_, std::vector(1, *opt_in), deadline_));
      applied_.push_back(model::kLayoutChangesKey);
    }
    STROM_CO_TRY(co_await admin_.alter_columns(path_, change_.columns, deadline_));
    applied_.emplace_back("the columns");
    if (change_.columns.add.empty()) co_return Status();
    const auto table = co_await admin_.table(path_, deadline_);
    if (!table.ok()) co_return Status();
    for (const model::AddColumn& added : change_.columns.add) {
      if (auto warning = model::lake_precision_warning(table->options, added.column.name, added.column.type))
        warnings_.push_back(*std::move(warning));
    }
    co_return Status();
  }

  // Added buckets of a topic cannot be removed, so its properties, which the coordinator may refuse, go
  // first. Fluss's property bucket.num must equal the bucket count, and therefore follows it.
  Task<bool> sets_properties_before_buckets() {
    if (!change_.bucket_count || change_.properties.empty() || find_property("bucket.num") != nullptr)
      co_return false;
    const auto table = co_await admin_.table(path_, deadline_);
    co_return table.ok() && table->is_topic() && (*change_.bucket_count > table->bucket_count);
  }

  Task<Status> alter_buckets() {
    if (!change_.bucket_count) co_return Status();
    STROM_CO_TRY(co_await admin_.set_bucket_count(path_, *change_.bucket_count, deadline_));
    applied_.emplace_back("the bucket count");
    const auto table = co_await admin_.table(path_, deadline_);
    if (table.ok() && !table->is_rescaled()) co_return Status();
    warnings_.push_back(rescale_warning(path_));
    co_return Status();
  }

  Task<Status> alter_properties() {
    if (change_.properties.empty()) co_return Status();
    const auto removed =
        STROM_CO_TRY(co_await client::alter_options(connection_, path_, change_.properties, deadline_));
    if (removed) warnings_.push_back(replacement_notice(*removed));
    applied_.emplace_back("the properties");
    const auto table = co_await admin_.table(path_, deadline_);
    if (!table.ok()) co_return Status();
    warn_of_idle_properties(*table);
    warn_of_lake_options(*table);
    co_return Status();
  }

  void warn_of_lake_options(const model::TableInfo& table) {
    if (find_property(model::kLakeEnabledKey) != nullptr) {
      std::ranges::move(model::connector_warnings(table.descriptor()), std::back_inserter(warnings_));
      return;
    }
    for (const auto& [key, value] : change_.properties) {
      if (auto warning =
              value ? model::lake_layout_warning(key, *value, table.has_primary_key()) : std::nullopt)
        warnings_.push_back(*std::move(warning));
    }
  }

  // The coordinator refuses only the names of the topic settings that have a table option.
  void warn_of_idle_properties(const model::TableInfo& table) {
    const model::TableDescriptor stored = table.descriptor();
    for (const auto& [key, value] : change_.properties) {
      if (!value) continue;
      if (table.is_topic() && !model::is_table_property(key)) {
        warnings_.push_back(key + " is a custom property; change topic settings with Kafka's tools");
      } else if (auto warning = mistaken_property_warning(stored, key)) {
        warnings_.push_back(*std::move(warning));
      }
    }
  }

  client::Connection& connection_;
  client::Admin admin_;
  const model::TablePath path_;
  const TableChange change_;
  std::vector<std::string>& warnings_;
  const async::Deadline deadline_;
  std::vector<std::string_view> applied_;
};

}  // namespace

Task<Status> alter_table(client::Connection& connection, model::TablePath path, TableChange change,
                         std::vector<std::string>& warnings, async::Deadline deadline) {
  AlterSteps steps(connection, std::move(path), std::move(change), warnings, deadline);
  Status altered = co_await steps.run();
  if (altered.ok() || steps.applied().empty()) co_return altered;
  co_return reword(altered.error(), "{} (already changed: {})", altered.error().message,
                   fmt::join(steps.applied(), ", "));
}

}  // namespace strom::admin

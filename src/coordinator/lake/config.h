// LakeConfig: the server options that concern lake tables, with their defaults filled in. Values, any thread.
// Written down in docs/reference/lakehouse.md. Upstream counterpart: utils/LakeStorageUtils.
#pragma once

#include <string>
#include <string_view>

#include "base/options.h"
#include "model/properties.h"
#include "model/table_options.h"

namespace strom::coordinator {

class LakeConfig {
 public:
  // `remote_root` is the absolute remote.data.dir. `standalone`: the process is `strom server`.
  LakeConfig(const Options& options, std::string remote_root, bool standalone);

  // Why tables cannot enable the lake; empty if they can.
  std::string unavailable() const;
  const std::string& cluster_format() const { return cluster_format_; }  // datalake.format; may be empty
  std::string default_format() const { return cluster_format_.empty() ? "paimon" : cluster_format_; }
  bool builtin() const { return builtin_; }

  // The `datalake.FORMAT.*` options without their prefix, secrets included.
  model::Properties catalog(model::LakeFormat format) const;
  // The warehouse, or the URI of a catalog that has none.
  std::string location(model::LakeFormat format) const;
  // Adds the catalog to a lake table's properties, as `table.datalake.FORMAT.*` without secrets.
  void add_catalog_properties(model::LakeFormat format, model::Properties& properties) const;
  // The options of a `strom-lake` child, secrets included.
  model::Properties child_options() const;

 private:
  model::Properties settings_;  // datalake.*, s3.*, strom.s3.* and strom.lake.*
  std::string remote_root_;
  std::string cluster_format_;
  bool enabled_;
  bool standalone_;
  bool builtin_;
};

}  // namespace strom::coordinator

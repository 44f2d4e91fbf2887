// Settings: a pipeline's options for MySQL, with the parameters of its URL (docs/reference/ingest.md).
// Values only.
#pragma once

#include "ingest/mysql/column.h"
#include "model/pipeline_rules.h"

namespace strom::ingest::mysql {

enum class SslMode : uint8_t { kDisabled, kPreferred, kRequired, kVerifyIdentity };
// What to do if the server does not log the actions of foreign keys.
enum class CascadeMode : uint8_t { kRepair, kRefuse, kIgnore };

struct Settings {
  SourceOptions options;
  SslMode ssl_mode = SslMode::kPreferred;
  Dialect dialect = {};  // `mariadb` is set once there is a connection
  CascadeMode cascades = CascadeMode::kRepair;
  model::PipelineRules rules = {};

  // Fails with kInvalidConfig.
  static Result<Settings> parse(const SourceOptions& options);
};

}  // namespace strom::ingest::mysql

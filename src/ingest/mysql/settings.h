// Settings: a pipeline's options for MySQL, with the parameters of its URL (docs/reference/ingest.md).
// Values only.
#pragma once

#include "ingest/mysql/column.h"

namespace strom::ingest::mysql {

enum class SslMode : uint8_t { kDisabled, kPreferred, kRequired, kVerifyIdentity };

struct Settings {
  SourceOptions options;
  SslMode ssl_mode = SslMode::kPreferred;
  Dialect dialect = {};  // `mariadb` is set once there is a connection

  // Fails with kInvalidConfig.
  static Result<Settings> parse(const SourceOptions& options);
};

}  // namespace strom::ingest::mysql

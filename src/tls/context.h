// Context: a certificate, its key and the trusted CAs, which can be reloaded while in use. A connection keeps
// what was current at its handshake. Any thread. Manual: docs/operations/tls.md.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>

#include "base/result.h"
#include "tls/settings.h"

struct ssl_ctx_st;  // NOLINT(readability-identifier-naming): OpenSSL's SSL_CTX

namespace strom::tls {

class Context {
 public:
  // Reads the files; blocks. kInvalidConfig names the setting, the file and what is wrong with it.
  static Result<std::shared_ptr<Context>> load(Settings settings);
  // The same from memory.
  static Result<std::shared_ptr<Context>> create(Settings settings, PemFiles files);

  // Reads the files again; blocks. Returns whether they have changed. After an error the previous contents
  // stay in use.
  Result<bool> reload();

  // The current SSL_CTX. As a server's, it does not ask for client certificates.
  std::shared_ptr<ssl_ctx_st> native() const;
  // When the first certificate of the chain expires, in seconds since the epoch; nothing without one.
  std::optional<int64_t> expiry() const;
  // The same for the CA file: of the CA that issued the chain or, if none did, of the one that lasts longest.
  std::optional<int64_t> authority_expiry() const;
  const Settings& settings() const { return settings_; }

 private:
  explicit Context(Settings settings) : settings_(std::move(settings)) {}
  Result<bool> replace(PemFiles files);

  const Settings settings_;
  mutable std::mutex mutex_;
  PemFiles files_;
  std::shared_ptr<ssl_ctx_st> native_;
  std::optional<int64_t> expiry_;
};

}  // namespace strom::tls

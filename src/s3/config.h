// Config: the s3.* options, completed from the standard AWS environment variables and defaults. Pure.
// Written down in docs/operations/remote-storage.md. Upstream counterpart: fs/s3/S3FileSystemPlugin.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/options.h"
#include "s3/transport.h"

namespace strom::s3 {

// The value of an environment variable; empty if it is not set.
using Environment = std::function<std::string(const char* name)>;
std::string process_environment(const char* name);

struct WebIdentity {
  std::string token_file;
  std::string role_arn;
  std::string session_name;
};

struct Config {
  // Whether a root directory is on S3, or any of the store's options is set. Otherwise the server must not
  // contact S3 or look for credentials.
  static bool is_enabled(const Options& options);
  // kInvalidConfig names the option.
  static Result<Config> from(const Options& options, const Environment& environment);
  // As from(), for the s3.* options of a lake's store and the environment of this process.
  static Result<Config> of_warehouse(std::span<const std::pair<std::string, std::string>> store);

  // The other connections are left to small files, such as manifests, and to reads that a client waits for.
  size_t max_background_requests() const { return max_connections > 1 ? max_connections * 3 / 4 : 1; }

  std::vector<Location> roots;  // those of remote.data.dir and remote.data.dirs that are on S3
  Endpoint endpoint;
  Endpoint sts_endpoint;
  std::string region;
  bool path_style = false;
  // The server's identity; with neither, the AWS credential chain supplies it.
  std::optional<Credentials> credentials;
  std::optional<WebIdentity> web_identity;
  std::string role_arn;  // for client tokens
  bool client_tokens = true;
  bool session_policies = true;
  bool scoped_tokens = false;  // access control is on
  std::string ca_file;
  size_t max_connections = 32;
  std::chrono::milliseconds request_timeout{30'000};
  uint64_t part_bytes = uint64_t{8} << 20;
};

}  // namespace strom::s3

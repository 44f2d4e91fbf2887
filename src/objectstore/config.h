// Config: the options of one object store, completed from its standard environment variables and defaults.
// Pure. Written down in docs/operations/object-stores.md. Upstream counterpart: fs/s3/S3FileSystemPlugin.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/options.h"
#include "objectstore/transport.h"

namespace strom::objectstore {

// The value of an environment variable; empty if it is not set.
using Environment = std::function<std::string(const char* name)>;
std::string process_environment(const char* name);

struct WebIdentity {
  std::string token_file;
  std::string role_arn;
  std::string session_name;
};

// The names of the options that errors point to.
struct OptionNames {
  std::string_view endpoint;
  std::string_view region;
  std::string_view access_key;
  std::string_view secret_key;
};
const OptionNames& option_names(StoreKind kind);

// An application of Microsoft Entra ID. It has a secret or a token file.
struct ServicePrincipal {
  Url token_url;
  std::string client_id;
  std::string client_secret;
  std::string token_file;
};

// At most one member is set.
struct AzureLogin {
  std::string account_key;  // decoded
  std::string sas_token;
  std::optional<ServicePrincipal> principal;
};

Error no_azure_login(std::string_view account);

// Without either member, and without Config::credentials, requests are anonymous.
struct GcsLogin {
  std::string key_file;
  std::optional<Endpoint> metadata_server;
  std::optional<Url> token_url;  // instead of the key file's
};

struct Config {
  // The store of the root directories, or else one that other options use. Without one, the server must not
  // contact a store or look for credentials.
  static std::optional<StoreKind> kind_in_use(const Options& options);
  static bool is_enabled(const Options& options) { return kind_in_use(options).has_value(); }
  // kInvalidConfig names the option.
  static Result<Config> from(const Options& options, const Environment& environment,
                             StoreKind kind = StoreKind::kS3);
  // As from(), for the options of a lake's store and the environment of this process.
  static Result<Config> of_warehouse(std::span<const std::pair<std::string, std::string>> store,
                                     StoreKind kind = StoreKind::kS3);

  // Where requests for that bucket go, unless the bucket's name is put before the host.
  Endpoint endpoint_of(const Location& location) const;
  const AzureLogin& azure_login(const std::string& account) const;

  // The other connections are left to small files, such as manifests, and to reads that a client waits for.
  size_t max_background_requests() const { return max_connections > 1 ? max_connections * 3 / 4 : 1; }

  std::vector<Location> roots;  // those of remote.data.dir and remote.data.dirs that are in this store
  Endpoint endpoint;
  Endpoint sts_endpoint;
  std::string region;
  bool path_style = false;  // On Azure it means that `endpoint` replaces those of the accounts.
  // The server's identity; on S3 with neither, the AWS credential chain supplies it.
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
  size_t page_files = 0;  // of a listing; 0 leaves it to the store

  StoreKind kind = StoreKind::kS3;
  std::string_view without_tokens = "strom.s3.client-tokens is false";  // the reason, unless `client_tokens`
  std::map<std::string, AzureLogin> azure_logins = {};                  // by account; "" is for all others
  std::optional<ServicePrincipal> azure_reader = {};                    // whose tokens clients get
  GcsLogin gcs = {};
  bool read_only_clients = false;  // This is the value at startup; Identity has the current one.
};

}  // namespace strom::objectstore

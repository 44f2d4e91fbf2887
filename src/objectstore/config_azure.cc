// The options of Azure Blob Storage. As in Hadoop, a key that ends in an account's host applies to that
// account.
#include <algorithm>
#include <set>

#include "auth/crypto.h"
#include "base/strings.h"
#include "objectstore/config_clouds.h"
#include "objectstore/responses.h"

namespace strom::objectstore {
namespace {

constexpr std::string_view kAzureAuthType = "fs.azure.account.auth.type";

// The account that follows the name of an option in `key`, which may lack its `fs.`. Empty if there is none.
std::string account_after(std::string_view key, std::string_view option) {
  if (!key.starts_with("fs.")) option.remove_prefix(3);
  if (!key.starts_with(option) || !key.substr(option.size()).starts_with('.')) return {};
  const std::string host = to_lower(key.substr(option.size() + 1));
  const auto container = parse_container("c@" + (host.contains('.') ? host : host + ".dfs.core.windows.net"));
  return container ? container->account : std::string();
}

// The settings of one account, or with an empty name those of all others.
class AccountSettings {
 public:
  AccountSettings(const Options& options, const Environment& environment, std::string account)
      : options_(options), environment_(environment), account_(std::move(account)) {}

  // The most specific source that has any credentials decides the kind of login.
  Result<AzureLogin> login() const {
    if (const std::string type = auth_type();
        !type.empty() && type != "sharedkey" && type != "oauth" && type != "sas" && type != "custom") {
      return make_error(ErrorCode::kInvalidConfig, "{}: invalid value '{}'; expected SharedKey, OAuth or SAS",
                        kAzureAuthType, type);
    }
    // Fluss needs some account key also when Hadoop is told to log in as a principal.
    if (auth_type() == "oauth" && !configured(option::kAzureClientId).empty())
      return AzureLogin{.principal = STROM_TRY(principal())};
    for (const Source source : {Source::kAccount, Source::kOptions, Source::kEnvironment}) {
      if (const std::string key = value(source, option::kAzureAccountKey, "AZURE_STORAGE_KEY");
          !key.empty()) {
        if (auto decoded = auth::from_base64(key)) return AzureLogin{.account_key = *std::move(decoded)};
        return Error{ErrorCode::kInvalidConfig, "fs.azure.account.key: the key is not in base64"};
      }
      if (const std::string sas = value(source, option::kAzureSasToken, "AZURE_STORAGE_SAS_TOKEN");
          !sas.empty()) {
        if (is_token_text(sas)) return AzureLogin{.sas_token = sas.substr(sas.starts_with('?') ? 1 : 0)};
        return Error{ErrorCode::kInvalidConfig, "fs.azure.sas.fixed.token: expected a query string"};
      }
      if (!value(source, option::kAzureClientId, "AZURE_CLIENT_ID").empty())
        return AzureLogin{.principal = STROM_TRY(principal())};
    }
    return AzureLogin();
  }

  Result<ServicePrincipal> principal() const {
    ServicePrincipal principal{.token_url = STROM_TRY(token_url()),
                               .client_id = any(option::kAzureClientId, "AZURE_CLIENT_ID")};
    for (const Source source : {Source::kAccount, Source::kOptions, Source::kEnvironment}) {
      principal.client_secret = value(source, option::kAzureClientSecret, "AZURE_CLIENT_SECRET");
      if (principal.client_secret.empty())
        principal.token_file = value(source, option::kAzureTokenFile, "AZURE_FEDERATED_TOKEN_FILE");
      if (!principal.client_secret.empty() || !principal.token_file.empty()) return principal;
    }
    return Error{ErrorCode::kInvalidConfig,
                 "fs.azure.account.oauth2.client.secret is not set; set it, or "
                 "fs.azure.account.oauth2.token.file"};
  }

  Result<Url> token_url() const {
    if (const std::string url = any(option::kAzureTokenUrl, nullptr); !url.empty())
      return of_option("fs.azure.account.oauth2.client.endpoint", parse_url(url));
    const std::string tenant = any(option::kAzureTenant, "AZURE_TENANT_ID");
    if (tenant.empty()) {
      return Error{ErrorCode::kInvalidConfig,
                   "fs.azure.account.oauth2.client.endpoint is not set; set it, or "
                   "fs.azure.account.oauth2.msi.tenant"};
    }
    const std::string authority =
        first_set({any(option::kAzureAuthority, "AZURE_AUTHORITY_HOST"), "login.microsoftonline.com"});
    return of_option("fs.azure.account.oauth2.msi.authority",
                     parse_url(fmt::format("{}/{}/oauth2/v2.0/token", without_final_slashes(authority),
                                           percent_encode(tenant))));
  }

  std::string any(Option<std::string> option, const char* variable) const {
    return first_set({configured(option), value(Source::kEnvironment, option, variable)});
  }
  std::string configured(Option<std::string> option) const {
    return first_set({value(Source::kAccount, option, nullptr), options_.get(option)});
  }

 private:
  enum class Source : uint8_t { kAccount, kOptions, kEnvironment };

  std::string auth_type() const {
    std::string general;
    for (const auto& [key, setting] : options_.settings()) {
      if (!account_.empty() && account_after(key, kAzureAuthType) == account_) return to_lower(setting.value);
      if (key == kAzureAuthType || key == kAzureAuthType.substr(3)) general = to_lower(setting.value);
    }
    return general;
  }

  std::string value(Source source, Option<std::string> option, const char* variable) const {
    if (source == Source::kOptions) return options_.get(option);
    if (source == Source::kEnvironment) return variable == nullptr ? std::string() : environment_(variable);
    for (const auto& [key, setting] : options_.settings()) {
      if (!account_.empty() && account_after(key, option_rows()[option.row].key) == account_)
        return setting.value;
    }
    return {};
  }

  const Options& options_;
  const Environment& environment_;
  const std::string account_;
};

std::set<std::string> configured_accounts(const Options& options) {
  std::set<std::string> accounts{""};
  for (const auto& [key, setting] : options.settings()) {
    accounts.insert(account_after(key, kAzureAuthType));
    for (const auto option : {option::kAzureAccountKey, option::kAzureSasToken, option::kAzureClientId,
                              option::kAzureClientSecret, option::kAzureTokenUrl, option::kAzureTenant})
      accounts.insert(account_after(key, option_rows()[option.row].key));
  }
  return accounts;
}

// A token is valid for every account in which its principal has a role.
bool logs_in_as(const Config& config, std::string_view client_id) {
  return std::ranges::any_of(config.azure_logins, [client_id](const auto& entry) {
    const auto& principal = entry.second.principal;
    return principal && equal_ignoring_case(principal->client_id, client_id);
  });
}

// Clients never get a token of a principal that the server writes as.
Status configure_reader(Config& config, const Options& options, const AccountSettings& settings) {
  const std::string& reader_id = options.get(option::kAzureReaderId);
  if (config.scoped_tokens)
    withhold_tokens(config, "Azure's tokens cannot be restricted to tables, and authorizer.enabled is true");
  // Beside an account key, Fluss's options name the principal of its clients.
  const std::string spare_id = settings.configured(option::kAzureClientId);
  const bool has_spare_principal = !spare_id.empty() && !logs_in_as(config, spare_id);
  if (reader_id.empty() && !has_spare_principal)
    withhold_tokens(config, "strom.azure.reader.client-id is not set");
  if (!config.client_tokens) return {};
  if (reader_id.empty()) {
    config.azure_reader = STROM_TRY(settings.principal());
    return {};
  }
  if (logs_in_as(config, reader_id)) {
    return Error{
        ErrorCode::kInvalidConfig,
        "strom.azure.reader.client-id is the server's own principal; expected one that can only read"};
  }
  ServicePrincipal reader{STROM_TRY(settings.token_url()), reader_id,
                          options.get(option::kAzureReaderSecret)};
  if (reader.client_secret.empty())
    reader.token_file = settings.any(option::kAzureTokenFile, "AZURE_FEDERATED_TOKEN_FILE");
  if (reader.client_secret.empty() && reader.token_file.empty())
    return Error{ErrorCode::kInvalidConfig, "strom.azure.reader.client-secret is not set"};
  config.azure_reader = std::move(reader);
  return {};
}

}  // namespace

Status configure_azure(Config& config, const Options& options, const Environment& environment) {
  config.endpoint = {.host = "blob.core.windows.net"};
  if (const std::string& url = options.get(option::kAzureEndpoint); !url.empty()) {
    config.endpoint = STROM_TRY(of_option("strom.azure.endpoint", parse_endpoint(url)));
    config.path_style = true;
  }
  config.sts_endpoint = config.endpoint;
  // A lake's catalog may vend a token, which replaces every other login.
  if (const auto vended = options.settings().find("strom.azure.access-token");
      vended != options.settings().end()) {
    const std::string& token = vended->second.value;
    if (!is_token_text(token))
      return Error{ErrorCode::kInvalidConfig, "strom.azure.access-token is not a token"};
    config.credentials = Credentials{.session_token = token};
    withhold_tokens(config, "strom.azure.access-token is set");
    return {};
  }
  const std::set<std::string> accounts = configured_accounts(options);
  for (const std::string& account : accounts) {
    auto login = AccountSettings(options, environment, account).login();
    // The general options may be only a part of each account's.
    if (!login.ok() && account.empty() && accounts.size() > 1) continue;
    config.azure_logins[account] = STROM_TRY(std::move(login));
  }
  std::string first_account;
  for (const Location& root : config.roots) {
    const std::string account = parse_container(root.bucket).value_or(Container()).account;
    if (first_account.empty()) first_account = account;
    const AzureLogin& login = config.azure_login(account);
    if (login.account_key.empty() && login.sas_token.empty() && !login.principal)
      return no_azure_login(account);
  }
  if (!config.roots.empty()) config.endpoint = config.endpoint_of(config.roots.front());
  return configure_reader(config, options, AccountSettings(options, environment, first_account));
}

Error no_azure_login(std::string_view account) {
  return make_error(ErrorCode::kInvalidConfig, Cause::kCredentials,
                    "there is no login for the storage account {}; set fs.azure.account.key, or "
                    "fs.azure.account.oauth2.client.id for a service principal",
                    account);
}

}  // namespace strom::objectstore

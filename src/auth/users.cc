#include "auth/users.h"

#include <algorithm>

#include "auth/session.h"
#include "base/display_text.h"

namespace strom::auth {
namespace {

std::string derived_salt(std::string_view key, std::string_view name) {
  return hmac(Hash::kSha256, key, name).substr(0, kSaltBytes);
}

Accounts derive_accounts(const Passwords& passwords, std::string_view salt_key) {
  Accounts accounts;
  for (const auto& [name, password] : passwords) {
    accounts[name].verifiers = make_verifiers(password, derived_salt(salt_key, name));
  }
  return accounts;
}

const Account* find_account(const Accounts& accounts, std::string_view name) {
  const auto found = accounts.find(name);
  return found == accounts.end() ? nullptr : &found->second;
}

}  // namespace

Status validate_user_name(std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_.@-").contains(c);
  };
  if (name.empty() || name.size() > kMaxUserNameBytes || name.front() == '.' ||
      !std::ranges::all_of(name, allowed)) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid user name '{}'; expected 1 to {} letters, digits, '_', '.', '@' or '-', not starting "
        "with '.'",
        excerpt(name), kMaxUserNameBytes);
  }
  if (to_lower(name) == to_lower(Session().principal_name)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the user name {} is reserved for clients without a login; choose another name", name);
  }
  return {};
}

ConfiguredAccounts ConfiguredAccounts::derive(const ConfiguredPasswords& passwords, std::string salt_key) {
  ConfiguredAccounts accounts{.salt_key = std::move(salt_key)};
  accounts.general = derive_accounts(passwords.general, accounts.salt_key);
  accounts.everywhere = derive_accounts(passwords.everywhere, accounts.salt_key);
  for (const auto& [listener, own] : passwords.by_listener) {
    accounts.by_listener[listener] = derive_accounts(own, accounts.salt_key);
  }
  return accounts;
}

const Account* Users::find(std::string_view listener, std::string_view name) const {
  if (const Account* account = find_account(configured_->everywhere, name)) return account;
  const auto own = configured_->by_listener.find(listener);
  const Accounts& accounts = own == configured_->by_listener.end() ? configured_->general : own->second;
  if (const Account* account = find_account(accounts, name)) return account;
  return is_configured(name) ? nullptr : find_account(stored_, name);
}

Verifier Users::verifier(std::string_view listener, std::string_view name, Hash hash) const {
  // Made in either case, so that both take the same time. No client key is known to hash to zeros.
  const std::string zeros(digest_size(hash), '\0');
  Verifier decoy{.salt = derived_salt(configured_->salt_key, name), .stored_key = zeros, .server_key = zeros};
  const Account* account = find(listener, name);
  if (account == nullptr) return decoy;
  const Verifier& own = account->verifiers[static_cast<size_t>(hash)];
  return own.absent() ? decoy : own;
}

bool Users::is_configured(std::string_view name) const {
  return configured_->general.contains(name) || configured_->everywhere.contains(name) ||
         std::ranges::any_of(configured_->by_listener,
                             [name](const auto& own) { return own.second.contains(name); });
}

bool Users::has_account(std::string_view name, int64_t id) const {
  if (is_configured(name)) return id == 0;
  const Account* account = find_account(stored_, name);
  return account != nullptr && account->id == id;
}

}  // namespace strom::auth

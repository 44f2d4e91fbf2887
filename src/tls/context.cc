#include "tls/context.h"

#include "base/options_value.h"
#include "tls/pem.h"

namespace strom::tls {
namespace {

// AES-128-GCM first: it is the fastest where the CPU has AES instructions.
constexpr const char* kTls13Suites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* kTls12Suites = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";

struct Protocols {
  bool tls12 = false;
  bool tls13 = false;
};

Result<Protocols> parse_protocols(const Setting& setting) {
  if (trim(setting.value).empty()) return Protocols{.tls12 = true, .tls13 = true};
  Protocols enabled;
  for (const std::string_view name : split(setting.value, ',')) {
    const std::string lower = to_lower(name);
    if (lower != "tlsv1.2" && lower != "tlsv1.3") {
      return make_error(ErrorCode::kInvalidConfig,
                        "{}: '{}' is not supported; valid values: TLSv1.2, TLSv1.3", setting.name, name);
    }
    (lower == "tlsv1.2" ? enabled.tls12 : enabled.tls13) = true;
  }
  return enabled;
}

// Keeps only the listed ones of the default suites, and returns which protocol versions still have one.
Result<Protocols> restrict_suites(SSL_CTX* context, const Setting& setting) {
  const STACK_OF(SSL_CIPHER)* all = SSL_CTX_get_ciphers(context);
  std::string tls12;
  std::string tls13;
  for (const std::string_view name : split(setting.value, ',')) {
    const SSL_CIPHER* found = nullptr;
    std::string valid;
    for (int i = 0; i < sk_SSL_CIPHER_num(all); ++i) {
      const SSL_CIPHER* suite = sk_SSL_CIPHER_value(all, i);
      if (name == SSL_CIPHER_standard_name(suite)) found = suite;
      valid += fmt::format("{}{}", i == 0 ? "" : ", ", SSL_CIPHER_standard_name(suite));
    }
    if (found == nullptr) {
      return make_error(ErrorCode::kInvalidConfig, "{}: '{}' is not supported; valid values: {}",
                        setting.name, name, valid);
    }
    std::string& list = SSL_CIPHER_get_kx_nid(found) == NID_kx_any ? tls13 : tls12;
    list += fmt::format("{}{}", list.empty() ? "" : ":", SSL_CIPHER_get_name(found));
  }
  if (!tls12.empty()) SSL_CTX_set_cipher_list(context, tls12.c_str());
  if (!tls13.empty()) SSL_CTX_set_ciphersuites(context, tls13.c_str());
  return Protocols{.tls12 = !tls12.empty(), .tls13 = !tls13.empty()};
}

Status set_protocols(SSL_CTX* context, const Settings& settings) {
  Protocols enabled = STROM_TRY(parse_protocols(settings.protocols));
  SSL_CTX_set_cipher_list(context, kTls12Suites);
  SSL_CTX_set_ciphersuites(context, kTls13Suites);
  if (!trim(settings.cipher_suites.value).empty()) {
    const Protocols usable = STROM_TRY(restrict_suites(context, settings.cipher_suites));
    enabled = {.tls12 = enabled.tls12 && usable.tls12, .tls13 = enabled.tls13 && usable.tls13};
  }
  if (!enabled.tls12 && !enabled.tls13) {
    return make_error(ErrorCode::kInvalidConfig, "{} has no cipher suite for {} ({})",
                      settings.cipher_suites.name, settings.protocols.name, settings.protocols.value);
  }
  SSL_CTX_set_min_proto_version(context, enabled.tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, enabled.tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  return {};
}

// Returns the expiry.
Result<int64_t> use_certificate(SSL_CTX* context, const Settings& settings, const PemFiles& files) {
  const Setting& file = settings.certificate;
  const auto chain = STROM_TRY(parse_certificates(files.certificate, file));
  const int64_t expiry = STROM_TRY(check_validity(chain, file));
  const bool separate = !settings.key.value.empty();
  if (!separate && !files.certificate.contains("PRIVATE KEY")) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not set, and {} ({}) has no private key",
                      settings.key.name, file.name, file.value);
  }
  const Setting& key_file = separate ? settings.key : file;
  const auto key =
      STROM_TRY(parse_private_key(separate ? files.key : files.certificate, key_file, settings.key_password));
  if (X509_check_private_key(chain.front().get(), key.get()) != 1) {
    ERR_clear_error();
    return make_error(ErrorCode::kInvalidConfig,
                      "{}: the key in {} does not belong to the first certificate in {}", key_file.name,
                      key_file.value, file.value);
  }
  bool used = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
              SSL_CTX_use_PrivateKey(context, key.get()) == 1;
  for (size_t i = 1; used && i < chain.size(); ++i)
    used = SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  if (used) return expiry;
  return make_error(ErrorCode::kInvalidConfig, "{}: OpenSSL rejects {}: {}", file.name, file.value,
                    take_openssl_error());
}

Status use_authorities(SSL_CTX* context, const Settings& settings, const PemFiles& files) {
  if (settings.ca.value.empty()) {
    if (settings.role == Role::kClient) SSL_CTX_set_default_verify_paths(context);
    return {};
  }
  const auto authorities = STROM_TRY(parse_certificates(files.ca, settings.ca));
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  for (const Owned<X509>& authority : authorities) X509_STORE_add_cert(store, authority.get());
  // An intermediate CA can be trusted without its root, and so without the root's other CAs.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

}  // namespace

Result<std::shared_ptr<Context>> Context::load(Settings settings) {
  PemFiles files = STROM_TRY(read_pem_files(settings));
  return create(std::move(settings), std::move(files));
}

Result<std::shared_ptr<Context>> Context::create(Settings settings, PemFiles files) {
  if (settings.certificate.value.empty() && (settings.role == Role::kServer || !settings.key.value.empty())) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not set; expected the path of a PEM certificate",
                      settings.certificate.name);
  }
  std::shared_ptr<Context> context(new Context(std::move(settings)));
  STROM_TRY(context->replace(std::move(files)));
  return context;
}

Result<bool> Context::reload() { return replace(STROM_TRY(read_pem_files(settings_))); }

Result<bool> Context::replace(PemFiles files) {
  {
    const std::scoped_lock lock(mutex_);
    if (native_ != nullptr && files == files_) return false;
  }
  Owned<SSL_CTX> fresh(
      SSL_CTX_new(settings_.role == Role::kServer ? TLS_server_method() : TLS_client_method()));
  if (fresh == nullptr) {
    return make_error(ErrorCode::kInvalidConfig, "failed to initialize OpenSSL: {}", take_openssl_error());
  }
  // No session resumption: every connection is verified against the current certificates.
  SSL_CTX_set_options(fresh.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                       SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(fresh.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(fresh.get(), 0);
  SSL_CTX_set_mode(fresh.get(), SSL_MODE_NO_AUTO_CHAIN);
  STROM_TRY(set_protocols(fresh.get(), settings_));
  std::optional<int64_t> expiry;
  if (!settings_.certificate.value.empty())
    expiry = STROM_TRY(use_certificate(fresh.get(), settings_, files));
  STROM_TRY(use_authorities(fresh.get(), settings_, files));
  ERR_clear_error();

  const std::scoped_lock lock(mutex_);
  files_ = std::move(files);
  native_ = std::move(fresh);
  expiry_ = expiry;
  return true;
}

std::shared_ptr<ssl_ctx_st> Context::native() const {
  const std::scoped_lock lock(mutex_);
  return native_;
}

std::optional<int64_t> Context::expiry() const {
  const std::scoped_lock lock(mutex_);
  return expiry_;
}

std::optional<int64_t> Context::authority_expiry() const {
  if (settings_.ca.value.empty()) return std::nullopt;
  std::unique_lock lock(mutex_);
  const std::string ca = files_.ca;
  const std::string certificate = files_.certificate;
  lock.unlock();
  const auto authorities = parse_certificates(ca, settings_.ca);
  if (!authorities.ok()) return std::nullopt;
  const auto chain = parse_certificates(certificate, settings_.certificate);
  const std::vector<Owned<X509>> none;
  return tls::authority_expiry(*authorities, chain.ok() ? *chain : none);
}

}  // namespace strom::tls

#include "tls/issuer.h"

#include <openssl/pem.h>
#include <openssl/rand.h>

#include "base/bytes.h"
#include "tls/pem.h"

namespace strom::tls {
namespace {

using Extensions = std::vector<std::pair<int, std::string>>;

constexpr long kBackdateSeconds = 3600;  // against clock skew

struct Signer {
  X509* certificate = nullptr;  // null for a self-signed one
  EVP_PKEY* key = nullptr;
};

bool add_extensions(X509* certificate, X509* issuer, const Extensions& extensions) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str());
    const bool added = extension != nullptr && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    if (!added) return false;
  }
  return true;
}

std::string take_text(BIO* memory) {
  std::string text(BIO_ctrl_pending(memory), '\0');
  BIO_read(memory, text.data(), static_cast<int>(text.size()));
  return text;
}

Result<Identity> make_identity(const std::string& name, std::chrono::seconds validity, Extensions extensions,
                               Signer signer) {
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Owned<X509> owned(X509_new());
  const Owned<BIO> certificate_pem(BIO_new(BIO_s_mem()));
  const Owned<BIO> key_pem(BIO_new(BIO_s_mem()));
  X509* made = owned.get();
  if (signer.certificate == nullptr) signer = {made, key.get()};
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  extensions.emplace_back(NID_authority_key_identifier, "keyid");
  uint64_t serial = 0;
  const bool done =
      key != nullptr && made != nullptr && certificate_pem != nullptr && key_pem != nullptr &&
      RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) == 1 &&
      X509_set_version(made, X509_VERSION_3) == 1 &&
      ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial | 1) == 1 &&
      X509_gmtime_adj(X509_getm_notBefore(made), -kBackdateSeconds) != nullptr &&
      X509_gmtime_adj(X509_getm_notAfter(made), validity.count()) != nullptr &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_UTF8,
                                 as_bytes(name).data(), static_cast<int>(name.size()), -1, 0) == 1 &&
      X509_set_issuer_name(made, X509_get_subject_name(signer.certificate)) == 1 &&
      X509_set_pubkey(made, key.get()) == 1 && add_extensions(made, signer.certificate, extensions) &&
      X509_sign(made, signer.key, EVP_sha256()) > 0 && PEM_write_bio_X509(certificate_pem.get(), made) == 1 &&
      PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1;
  if (!done) {
    return make_error(ErrorCode::kInvalidConfig, "failed to issue a certificate for {}: {}", name,
                      take_openssl_error());
  }
  return Identity{take_text(certificate_pem.get()), take_text(key_pem.get())};
}

}  // namespace

Result<Identity> make_authority(const std::string& name, std::chrono::seconds validity) {
  return make_identity(name, validity,
                       {{NID_basic_constraints, "critical,CA:TRUE"}, {NID_key_usage, "critical,keyCertSign"}},
                       {});
}

Result<Identity> issue(const Identity& authority, const std::string& name,
                       const std::vector<std::string>& hosts, std::chrono::seconds validity) {
  const Setting source{"CA", "in memory"};
  const auto chain = STROM_TRY(parse_certificates(authority.certificate, source));
  const auto key = STROM_TRY(parse_private_key(authority.key, source, {}));
  Extensions extensions{{NID_basic_constraints, "critical,CA:FALSE"},
                        {NID_key_usage, "critical,digitalSignature"},
                        {NID_ext_key_usage, "serverAuth,clientAuth"}};
  std::string names;
  for (const std::string& host : hosts) {
    const bool numeric = host.contains(':') || host.find_first_not_of("0123456789.") == std::string::npos;
    names += fmt::format("{}{}:{}", names.empty() ? "" : ",", numeric ? "IP" : "DNS", host);
  }
  if (!names.empty()) extensions.emplace_back(NID_subject_alt_name, names);
  return make_identity(name, validity, std::move(extensions), {chain.front().get(), key.get()});
}

}  // namespace strom::tls

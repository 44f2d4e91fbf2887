#include "tls/pem.h"

#include <algorithm>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>

#include <arpa/inet.h>
#include <fmt/chrono.h>
#include <openssl/pem.h>

namespace strom::tls {
namespace {

constexpr size_t kMaxPemBytes = 4 << 20;
constexpr size_t kMaxNameBytes = 256;

Error bad_file(const Setting& file, std::string_view problem) {
  ERR_clear_error();
  return make_error(ErrorCode::kInvalidConfig, "{}: {} {}", file.name, file.value, problem);
}

Result<std::string> read_pem_file(const Setting& file) {
  if (file.value.empty()) return std::string();
  std::error_code error;
  const bool regular = std::filesystem::is_regular_file(file.value, error);
  if (error) return bad_file(file, "cannot be read: " + error.message());
  if (!regular) return bad_file(file, "is not a regular file; expected a PEM file");
  std::ifstream input(file.value, std::ios::binary);
  if (!input) return bad_file(file, fmt::format("cannot be read: {}", std::strerror(errno)));
  std::string text;
  char block[4096];
  while (input.read(block, sizeof(block)) || input.gcount() > 0) {
    text.append(block, static_cast<size_t>(input.gcount()));
    if (text.size() > kMaxPemBytes)
      return bad_file(file, fmt::format("exceeds the limit of {} bytes", kMaxPemBytes));
  }
  if (text.starts_with("\xFE\xED\xFE\xED") || text.starts_with("\xCE\xCE\xCE\xCE")) {
    return bad_file(
        file,
        "is a Java keystore (JKS), which is not supported; expected PEM. Convert it with `keytool "
        "-importkeystore -deststoretype PKCS12` and `openssl pkcs12 -nodes`");
  }
  if (text.starts_with("\x30\x82") || text.starts_with("\x30\x81") || text.starts_with("\x30\x80")) {
    return bad_file(file,
                    "is a DER or PKCS #12 file; expected PEM. Convert it with `openssl x509 -inform DER` or "
                    "`openssl pkcs12 -nodes`");
  }
  return text;
}

Owned<BIO> reader_of(const std::string& pem) {
  return Owned<BIO>(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

struct PasswordRequest {
  std::string_view password;
  bool asked = false;
};

// Replaces OpenSSL's prompt on the terminal.
int give_password(char* buffer, int size, int /*writing*/, void* data) {
  auto& request = *static_cast<PasswordRequest*>(data);
  request.asked = true;
  if (request.password.empty() || request.password.size() > static_cast<size_t>(size)) return -1;
  std::ranges::copy(request.password, buffer);
  return static_cast<int>(request.password.size());
}

std::time_t seconds_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

std::string utc_text(std::time_t seconds) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(seconds));
}

// Empty unless it is safe in a log line and as a principal.
std::string printable_name(const ASN1_STRING* value) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, value);
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  const bool control = std::ranges::any_of(name, [](unsigned char c) { return c < ' ' || c == 0x7F; });
  return control || name.size() > kMaxNameBytes ? std::string() : name;
}

std::string ip_text(const ASN1_OCTET_STRING* address) {
  const int size = ASN1_STRING_length(address);
  char text[INET6_ADDRSTRLEN] = {};
  if (size == 4 || size == 16)
    ::inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(address), text, sizeof(text));
  return text;
}

}  // namespace

Result<PemFiles> read_pem_files(const Settings& settings) {
  PemFiles files;
  files.certificate = STROM_TRY(read_pem_file(settings.certificate));
  files.key = STROM_TRY(read_pem_file(settings.key));
  files.ca = STROM_TRY(read_pem_file(settings.ca));
  return files;
}

Result<std::vector<Owned<X509>>> parse_certificates(const std::string& pem, const Setting& file) {
  ERR_clear_error();
  const Owned<BIO> input = reader_of(pem);
  PasswordRequest none;
  std::vector<Owned<X509>> certificates;
  while (X509* next = PEM_read_bio_X509(input.get(), nullptr, give_password, &none)) {
    certificates.emplace_back(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return bad_file(file, fmt::format("is truncated or corrupt at certificate {}: {}",
                                      certificates.size() + 1, take_openssl_error()));
  }
  ERR_clear_error();
  if (certificates.empty())
    return bad_file(file, "has no certificate; expected a PEM block BEGIN CERTIFICATE");
  return certificates;
}

Result<Owned<EVP_PKEY>> parse_private_key(const std::string& pem, const Setting& file,
                                          const Setting& password) {
  PasswordRequest request{.password = password.value};
  Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(reader_of(pem).get(), nullptr, give_password, &request));
  ERR_clear_error();
  if (key != nullptr) return key;
  if (!request.asked)
    return bad_file(file, "has no valid private key; expected a PEM block BEGIN PRIVATE KEY");
  return bad_file(file, fmt::format("has an encrypted key, and {} is {}", password.name,
                                    password.value.empty() ? "not set" : "wrong"));
}

int64_t authority_expiry(const std::vector<Owned<X509>>& authorities, const std::vector<Owned<X509>>& chain) {
  std::pair<bool, int64_t> best(false, 0);
  for (const Owned<X509>& authority : authorities) {
    const bool issued = std::ranges::any_of(chain, [&authority](const Owned<X509>& certificate) {
      return X509_check_issued(authority.get(), certificate.get()) == X509_V_OK;
    });
    best = std::max(best, std::pair<bool, int64_t>(issued, seconds_of(X509_get0_notAfter(authority.get()))));
  }
  return best.second;
}

Result<int64_t> check_validity(const std::vector<Owned<X509>>& chain, const Setting& file) {
  const std::time_t now = std::time(nullptr);
  int64_t expiry = INT64_MAX;
  for (const Owned<X509>& certificate : chain) {
    const std::time_t from = seconds_of(X509_get0_notBefore(certificate.get()));
    const std::time_t until = seconds_of(X509_get0_notAfter(certificate.get()));
    if (until < now) {
      return bad_file(file, fmt::format("has a certificate for '{}' that expired at {}; renew it",
                                        subject_name(*certificate), utc_text(until)));
    }
    if (from > now) {
      return bad_file(file,
                      fmt::format("has a certificate for '{}' that is not valid before {}; check the clock",
                                  subject_name(*certificate), utc_text(from)));
    }
    expiry = std::min<int64_t>(expiry, until);
  }
  return expiry;
}

std::vector<std::string> alternative_names(const X509& certificate) {
  const Owned<GENERAL_NAMES> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all.get(), i);
    if (name->type == GEN_DNS || name->type == GEN_URI) names.push_back(printable_name(name->d.ia5));
    if (name->type == GEN_IPADD) names.push_back(ip_text(name->d.ip));
  }
  return names;
}

std::string subject_name(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  const int first = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (first < 0) {
    const std::vector<std::string> names = alternative_names(certificate);
    return names.empty() ? std::string() : names.front();
  }
  if (X509_NAME_get_index_by_NID(subject, NID_commonName, first) >= 0) return {};
  return printable_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, first)));
}

}  // namespace strom::tls

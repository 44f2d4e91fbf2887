// Certificates and keys in PEM files. Internal to the module. Errors are kInvalidConfig and name the setting.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "tls/openssl.h"
#include "tls/settings.h"

namespace strom::tls {

// Blocks.
Result<PemFiles> read_pem_files(const Settings& settings);

// At least one. `file` is where `pem` comes from.
Result<std::vector<Owned<X509>>> parse_certificates(const std::string& pem, const Setting& file);
Result<Owned<EVP_PKEY>> parse_private_key(const std::string& pem, const Setting& file,
                                          const Setting& password);

// The earliest expiry in seconds since the epoch, or an error if a certificate is not valid now.
Result<int64_t> check_validity(const std::vector<Owned<X509>>& chain, const Setting& file);

// The latest expiry of the authorities that issued a certificate of `chain`, or of all if none did. A CA
// that is being replaced thus counts only while it is needed.
int64_t authority_expiry(const std::vector<Owned<X509>>& authorities, const std::vector<Owned<X509>>& chain);

// The DNS names, IP addresses and URIs among the subject alternative names.
std::vector<std::string> alternative_names(const X509& certificate);
// The subject's common name or, without one, the first alternative name. Empty if that is ambiguous, too long
// or has control characters.
std::string subject_name(const X509& certificate);

}  // namespace strom::tls

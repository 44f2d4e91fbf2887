#include "tls/engine.h"

#include <algorithm>
#include <cstring>

#include <fmt/ranges.h>

#include "tls/pem.h"

namespace strom::tls {
namespace {

// A connection has the large input buffer only while data streams in.
constexpr size_t kSmallInput = 4 * 1024;
constexpr size_t kLargeInput = 128 * 1024;
constexpr size_t kRecordOverhead = 32;  // header, nonce or content type, and tag
// Alerts that reading produces wait for the next write. A peer can provoke any number of them.
constexpr size_t kMaxUnsentAlerts = 64 * 1024;
constexpr size_t kMaxListedNames = 8;

bool is_certificate_alert(int reason) {
  switch (reason) {
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return true;
    default:
      return false;
  }
}

}  // namespace

// Unlike OpenSSL's memory BIO, this one lets the socket read into and write from its buffers, which saves a
// copy in each direction.
const BIO_METHOD* Engine::memory_method() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "strom");
    STROM_CHECK(method != nullptr, "OpenSSL is out of memory");
    BIO_meth_set_read_ex(method, read_input);
    BIO_meth_set_write_ex(method, write_output);
    BIO_meth_set_ctrl(method,
                      [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  return kMethod;
}

int Engine::read_input(BIO* bio, char* into, size_t size, size_t* count) {
  Engine& engine = *static_cast<Engine*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  *count = std::min(size, engine.input().size());
  if (*count == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  std::memcpy(into, engine.input().data(), *count);
  engine.input_begin_ += *count;
  return 1;
}

int Engine::write_output(BIO* bio, const char* bytes, size_t size, size_t* count) {
  Engine& engine = *static_cast<Engine*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  engine.reserve_output(size);
  std::copy_n(bytes, size, reinterpret_cast<char*>(engine.output_.data()) + engine.output_end_);
  engine.output_end_ += size;
  *count = size;
  return 1;
}

// OpenSSL forgets a certificate that it rejects.
int Engine::note_certificate(int valid, X509_STORE_CTX* store) {
  if (valid != 0) return valid;
  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  Engine& engine = *static_cast<Engine*>(BIO_get_data(SSL_get_rbio(ssl)));
  const X509& certificate = *X509_STORE_CTX_get0_cert(store);
  std::vector<std::string> names =
      SSL_is_server(ssl) == 1 ? std::vector{subject_name(certificate)} : alternative_names(certificate);
  names.resize(std::min(names.size(), kMaxListedNames));
  engine.rejected_names_ = fmt::format("{}", fmt::join(names, ", "));
  return 0;
}

Result<std::unique_ptr<Engine>> Engine::create(const Context& context) {
  std::unique_ptr<Engine> engine(new Engine());
  engine->ssl_.reset(SSL_new(context.native().get()));
  BIO* bio = engine->ssl_ != nullptr ? BIO_new(memory_method()) : nullptr;
  if (bio == nullptr) return make_error(ErrorCode::kNetwork, "failed to start TLS: {}", take_openssl_error());
  BIO_set_data(bio, engine.get());
  BIO_set_init(bio, 1);
  SSL_set_bio(engine->ssl_.get(), bio, bio);
  engine->ca_setting_ = context.settings().ca.name;
  return engine;
}

Result<std::unique_ptr<Engine>> Engine::server(const Context& context, bool require_certificate) {
  auto engine = STROM_TRY(create(context));
  SSL* ssl = engine->ssl_.get();
  SSL_set_accept_state(ssl);
  if (require_certificate)
    SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, note_certificate);
  return engine;
}

Result<std::unique_ptr<Engine>> Engine::client(const Context& context, const std::string& host) {
  auto engine = STROM_TRY(create(context));
  engine->host_ = host;
  SSL* ssl = engine->ssl_.get();
  SSL_set_connect_state(ssl);
  SSL_set_verify(ssl, SSL_VERIFY_PEER, note_certificate);
  // The common name is a principal, which must not let a user pose as a host.
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1) return engine;
  // OpenSSL takes an empty name for "any", and one with a leading dot for "any subdomain".
  const bool named = !host.empty() && !host.starts_with('.') && !host.contains('\0') &&
                     SSL_set1_host(ssl, host.c_str()) == 1 &&
                     SSL_set_tlsext_host_name(ssl, host.c_str()) == 1;
  ERR_clear_error();
  if (!named) return make_error(ErrorCode::kAuthenticate, "'{}' is not a valid host name for TLS", host);
  return engine;
}

void Engine::keep_buffers_small() {
  SSL_set_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  small_buffers_ = true;
}

MutableBytes Engine::input_room() {
  STROM_CHECK(input().empty(), "{} bytes of ciphertext are unread", input().size());
  const bool is_streaming = !small_buffers_ && input_end_ >= kSmallInput;
  const size_t size = is_streaming || within_record() ? kLargeInput : kSmallInput;
  if (input_.size() != size) input_ = SharedBuffer(size);
  input_begin_ = input_end_ = 0;
  return input_.bytes();
}

void Engine::received(size_t count) { input_end_ += count; }

Result<bool> Engine::handshake() {
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  if (result == 1) return true;
  if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ) return false;
  return fail();
}

Result<std::optional<size_t>> Engine::decrypt(MutableBytes into) {
  if (failure_) return *failure_;
  if (ERR_peek_error() != 0) ERR_clear_error();
  size_t done = 0;
  int state = SSL_ERROR_NONE;
  while (done < into.size() && state == SSL_ERROR_NONE) {
    if (done > 0 && input().empty() && SSL_pending(ssl_.get()) == 0) break;
    size_t count = 0;
    if (SSL_read_ex(ssl_.get(), into.data() + done, into.size() - done, &count) == 1) {
      done += count;
      established_ = true;
    } else {
      state = SSL_get_error(ssl_.get(), 0);
    }
  }
  if (state != SSL_ERROR_NONE && state != SSL_ERROR_WANT_READ && state != SSL_ERROR_ZERO_RETURN) fail();
  if (output_end_ > kMaxUnsentAlerts) failure_ = make_error(ErrorCode::kNetwork, "too many TLS alerts");
  if (done > 0) return std::optional(done);  // a failure is reported by the next call
  if (failure_) return *failure_;
  return state == SSL_ERROR_WANT_READ ? std::nullopt : std::optional<size_t>(0);
}

void Engine::expect_plaintext(size_t size) {
  reserve_output(size + (size / kRecordSize + 2) * kRecordOverhead);
}

void Engine::reserve_output(size_t size) {
  if (output_.size() - output_end_ >= size) return;
  SharedBuffer larger(std::max(output_end_ + size, 2 * output_end_));
  std::copy_n(output_.data(), output_end_, larger.data());
  output_ = std::move(larger);
}

Status Engine::encrypt(ByteView plaintext) {
  if (failure_) return *failure_;
  size_t count = 0;
  if (plaintext.empty() || SSL_write_ex(ssl_.get(), plaintext.data(), plaintext.size(), &count) == 1)
    return {};
  return fail();
}

Slice Engine::take_output() {
  return Slice(std::exchange(output_, {})).sub(0, std::exchange(output_end_, 0));
}

std::string Engine::peer_name() const {
  const X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  return certificate != nullptr ? subject_name(*certificate) : std::string();
}

std::string Engine::describe_bad_certificate(long reason) const {
  const bool server = SSL_is_server(ssl_.get()) == 1;
  const std::string subject =
      server ? fmt::format("the client certificate of '{}'", rejected_names_) : "the server's certificate";
  switch (reason) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return fmt::format(
          "{} is not valid for host {}; its subject alternative names are [{}]. Connect by one of them, or "
          "reissue it for the advertised host",
          subject, host_, rejected_names_);
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return subject + " or its CA has expired; renew it";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return subject + " is not valid yet; check the clocks";
    case X509_V_ERR_INVALID_PURPOSE:
      return fmt::format("{} lacks the extended key usage {}", subject, server ? "clientAuth" : "serverAuth");
    default:
      return fmt::format("{} is not trusted ({}); set {} to the certificate of the CA that issued it",
                         subject, X509_verify_cert_error_string(reason), ca_setting_);
  }
}

Error Engine::fail() {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const std::string text = take_openssl_error();
  const bool server = SSL_is_server(ssl_.get()) == 1;
  Error error{ErrorCode::kAuthenticate, {}};
  if (const long verdict = SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK) {
    error.message = describe_bad_certificate(verdict);
  } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    error.message = "the client sent no certificate, and this listener requires one";
  } else if (reason == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED) {
    error.message = "the server requires a client certificate; set a certificate and its key";
  } else if (is_certificate_alert(reason)) {
    error.message = server ? fmt::format("the client rejected this server's certificate ({})", text)
                           : fmt::format(
                                 "the server rejected the client certificate ({}); use a valid one from "
                                 "a CA that the server trusts",
                                 text);
  } else if (reason == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE || reason == SSL_R_TLSV1_ALERT_PROTOCOL_VERSION) {
    error.message = fmt::format(
        "the peer refused the handshake ({}); it requires a client certificate, or another TLS version or "
        "cipher "
        "suite",
        text);
  } else {
    error = {ErrorCode::kNetwork, text};
  }
  if (established_) error = {ErrorCode::kNetwork, text};
  failure_ = error;
  return error;
}

}  // namespace strom::tls

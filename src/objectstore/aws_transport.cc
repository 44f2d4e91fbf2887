#include "objectstore/aws_transport.h"

#include "objectstore/signer.h"

#ifdef STROM_WITH_S3

#include <algorithm>
#include <charconv>
#include <mutex>

#include <aws/auth/credentials.h>
#include <aws/auth/signable.h>
#include <aws/auth/signing.h>
#include <aws/auth/signing_result.h>
#include <aws/common/thread.h>
#include <aws/http/connection.h>
#include <aws/http/connection_manager.h>
#include <aws/http/request_response.h>
#include <aws/io/channel.h>
#include <aws/io/channel_bootstrap.h>
#include <aws/io/event_loop.h>
#include <aws/io/host_resolver.h>
#include <aws/io/socket.h>
#include <aws/io/stream.h>
#include <aws/io/tls_channel_handler.h>

#include "async/resource_limits.h"
#include "objectstore/aws_body.h"

// When s2n starts, it parses the system's CA certificates into a default configuration that the AWS libraries
// never use, which takes about 100 ms of CPU time. cmake/s3.cmake routes its call here, so that only a TLS
// context loads them.
namespace {
thread_local bool is_starting_s2n = false;
}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker chooses these names.
extern "C" [[gnu::weak]] int __real_X509_STORE_set_default_paths(void* store);
extern "C" int __wrap_X509_STORE_set_default_paths(void* store) {
  return is_starting_s2n ? 1 : __real_X509_STORE_set_default_paths(store);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace strom::objectstore {
namespace {

constexpr size_t kMaxHeaders = 256;
constexpr size_t kMaxHosts = 16;
constexpr uint32_t kConnectTimeoutMs = 3000;
constexpr uint64_t kMaxIdleMs = 15'000;  // S3 closes idle connections after about 20 s
constexpr size_t kMaxBackgroundThreads = 4;
// Each fragment costs a round of the event loop and three system calls. The library's default is 16 KiB.
constexpr size_t kFragmentBytes = size_t{256} << 10;
constexpr uint64_t kJoinTimeoutNs = 4'000'000'000;

template <auto release>
struct Releaser {
  void operator()(auto* object) const { release(object); }
};
template <class T, auto release>
using Owned = std::unique_ptr<T, Releaser<release>>;

aws_byte_cursor cursor(std::string_view text) { return aws_byte_cursor_from_array(text.data(), text.size()); }
std::string text_of(aws_byte_cursor bytes) { return to_string(ByteView(bytes.ptr, bytes.len)); }

Error library_error(int code) {
  std::string reason = aws_error_str(code);
  if (reason.ends_with('.')) reason.pop_back();
  if (std::string_view(aws_error_name(code)).contains("_TLS_"))
    reason += "; check the scheme of the URL and strom.s3.ca-file";
  return {ErrorCode::kRequestTimeOut, std::move(reason)};
}

using Message = Owned<aws_http_message, aws_http_message_release>;

// The result refers to the request's body.
Message message_of(const Request& request) {
  Message message(aws_http_message_new_request(aws_default_allocator()));
  aws_http_message_set_request_method(message.get(), cursor(request.method));
  aws_http_message_set_request_path(message.get(), cursor(request.target));
  for (const auto& [name, value] : request.headers)
    aws_http_message_add_header(message.get(), {.name = cursor(name), .value = cursor(value)});
  if (request.body_size() == 0) return message;
  const Owned<aws_input_stream, aws_input_stream_release> stream(new_body_stream(request));
  aws_http_message_set_body_stream(message.get(), stream.get());
  return message;
}

// Completes `config` from the request. The credentials are at hand, so `done` runs before a successful
// return.
int sign_message(const Request& request, const aws_signable* signable, aws_signing_config_aws config,
                 aws_signing_complete_fn* done, void* context) {
  const Credentials& keys = *request.credentials;
  const Owned<aws_credentials, aws_credentials_release> credentials(
      aws_credentials_new(aws_default_allocator(), cursor(keys.access_key), cursor(keys.secret_key),
                          cursor(keys.session_token), UINT64_MAX));
  if (credentials == nullptr) return AWS_OP_ERR;
  config.algorithm = AWS_SIGNING_ALGORITHM_V4;
  config.signature_type = AWS_ST_HTTP_REQUEST_HEADERS;
  config.service = cursor(request.service);
  config.credentials = credentials.get();
  aws_date_time_init_now(&config.date);
  return aws_sign_request_aws(aws_default_allocator(), signable,
                              reinterpret_cast<const aws_signing_config_base*>(&config), done, context);
}

// One request on its way: sign, acquire a connection, send, receive. It owns itself until it has finished.
class Exchange {
 public:
  Exchange(aws_http_connection_manager* pool, Request request, Transport::Done<Response> done)
      : pool_(pool), request_(std::move(request)), done_(std::move(done)) {
    aws_http_connection_manager_acquire(pool);
  }

  void start(std::shared_ptr<Exchange> self, const std::string& region) {
    self_ = std::move(self);
    build_message();
    if (!request_.credentials) {
      on_signed(nullptr, 0, this);
    } else if (sign(request_.region.empty() ? region : request_.region) != AWS_OP_SUCCESS) {
      finish(aws_last_error());
    }
  }

  void cancel() {
    const std::scoped_lock lock(mutex_);
    cancelled_ = true;
    if (stream_ != nullptr) aws_http_stream_cancel(stream_, AWS_ERROR_HTTP_CONNECTION_CLOSED);
  }

  // Fails the request at once if it is still waiting for a connection.
  void fail_if_unconnected(int error) {
    Transport::Done<Response> done;
    {
      const std::scoped_lock lock(mutex_);
      if (stream_ != nullptr) return;
      cancelled_ = true;
      done = std::exchange(done_, nullptr);
    }
    if (done) done(library_error(error));
  }

 private:
  void build_message() {
    request_.headers["host"] = request_.endpoint.authority();
    request_.headers["user-agent"] = "strom";
    if (request_.method == "PUT" || request_.method == "POST")
      request_.headers["content-length"] = std::to_string(request_.body_size());
    message_ = message_of(request_);
  }

  int sign(const std::string& region) {
    aws_signing_config_aws config{.config_type = AWS_SIGNING_CONFIG_AWS, .region = cursor(region)};
    // The signed checksum header covers the body, at a fraction of the cost of SHA-256.
    if (request_.service == "s3") {
      config.signed_body_value = g_aws_signed_body_value_unsigned_payload;
      config.signed_body_header = AWS_SBHT_X_AMZ_CONTENT_SHA256;
    }
    signable_.reset(aws_signable_new_http_request(aws_default_allocator(), message_.get()));
    return sign_message(request_, signable_.get(), config, on_signed, this);
  }

  static void on_signed(aws_signing_result* result, int error, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    if (error == 0 && result != nullptr &&
        aws_apply_signing_result_to_http_request(self.message_.get(), aws_default_allocator(), result) !=
            AWS_OP_SUCCESS) {
      error = aws_last_error();
    }
    if (error != 0) {
      self.finish(error);
    } else {
      aws_http_connection_manager_acquire_connection(self.pool_.get(), on_connection, context);
    }
  }

  static void on_connection(aws_http_connection* connection, int error, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    const auto keep = self.self_;  // the stream may complete on another thread at once
    self.connection_ = connection;
    if (error == 0) error = self.activate();
    if (error != 0) self.finish(error);
  }

  int activate() {
    const std::scoped_lock lock(mutex_);
    if (cancelled_) return AWS_ERROR_HTTP_CONNECTION_CLOSED;
    const aws_http_make_request_options options{.self_size = sizeof(options),
                                                .request = message_.get(),
                                                .user_data = this,
                                                .on_response_headers = on_headers,
                                                .on_response_body = on_body,
                                                .on_complete = on_complete};
    stream_ = aws_http_connection_make_request(connection_, &options);
    return stream_ != nullptr && aws_http_stream_activate(stream_) == AWS_OP_SUCCESS ? 0 : aws_last_error();
  }

  static int on_headers(aws_http_stream* stream, aws_http_header_block block, const aws_http_header* headers,
                        size_t count, void* context) {
    if (block != AWS_HTTP_HEADER_BLOCK_MAIN) return AWS_OP_SUCCESS;
    Response& response = static_cast<Exchange*>(context)->response_;
    for (const aws_http_header& header : std::span(headers, count))
      response.headers[to_lower(text_of(header.name))] = text_of(header.value);
    if (response.headers.size() > kMaxHeaders) return aws_raise_error(AWS_ERROR_HTTP_PROTOCOL_ERROR);
    return aws_http_stream_get_incoming_response_status(stream, &response.status);
  }

  static int on_body(aws_http_stream* /*stream*/, const aws_byte_cursor* data, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    Response& response = self.response_;
    const ByteView bytes(data->ptr, data->len);
    if (response.body.empty() && response.bytes_in_place == 0) {
      const std::string length = response.header("content-length");
      size_t expected = 0;
      std::from_chars(length.data(), length.data() + length.size(), expected);
      self.in_place_ = response.status == 206 && expected > 0 && expected <= self.request_.into.size();
      if (!self.in_place_) response.body.reserve(std::min(expected, kMaxResponseBytes));
    }
    if (self.in_place_) return self.write_in_place(bytes);
    if (response.body.size() + bytes.size() > std::max(kMaxResponseBytes, self.request_.into.size()))
      return aws_raise_error(AWS_ERROR_OVERFLOW_DETECTED);
    append(response.body, bytes);
    return AWS_OP_SUCCESS;
  }

  // After cancel(), the buffer belongs to the next attempt.
  int write_in_place(ByteView bytes) {
    const std::scoped_lock lock(mutex_);
    if (cancelled_) return aws_raise_error(AWS_ERROR_HTTP_CONNECTION_CLOSED);
    if (bytes.size() > request_.into.size() - response_.bytes_in_place)
      return aws_raise_error(AWS_ERROR_OVERFLOW_DETECTED);
    std::ranges::copy(bytes, request_.into.data() + response_.bytes_in_place);
    response_.bytes_in_place += bytes.size();
    return AWS_OP_SUCCESS;
  }

  static void on_complete(aws_http_stream* stream, int error, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    // A store may reject a request and close the connection before it has read the body.
    const bool rejected = self.response_.status >= 400 && as_text(self.response_.body).contains("</Error>");
    if (error == 0) aws_http_stream_get_incoming_response_status(stream, &self.response_.status);
    self.finish(rejected ? 0 : error);
  }

  void finish(int error) {
    const auto keep = std::move(self_);
    aws_http_stream* stream = nullptr;
    Transport::Done<Response> done;
    {
      const std::scoped_lock lock(mutex_);
      stream = std::exchange(stream_, nullptr);
      done = std::exchange(done_, nullptr);
    }
    if (stream != nullptr) aws_http_stream_release(stream);
    if (connection_ != nullptr && request_.new_connection) aws_http_connection_close(connection_);
    if (connection_ != nullptr) aws_http_connection_manager_release_connection(pool_.get(), connection_);
    if (done) done(error == 0 ? Result<Response>(std::move(response_)) : library_error(error));
  }

  Owned<aws_http_connection_manager, aws_http_connection_manager_release> pool_;
  Request request_;
  Transport::Done<Response> done_;
  std::shared_ptr<Exchange> self_;
  Message message_;
  Owned<aws_signable, aws_signable_destroy> signable_;
  aws_http_connection* connection_ = nullptr;
  Response response_;
  bool in_place_ = false;

  std::mutex mutex_;
  bool cancelled_ = false;
  aws_http_stream* stream_ = nullptr;
};

// s2n reports a failed handshake to the connection pool only after a blinding delay of up to 30 s, which
// would make an untrusted certificate look like a timeout. This tells the waiting requests of one pool at
// once.
class HandshakeWatch {
 public:
  void add(const std::shared_ptr<Exchange>& exchange) {
    const std::scoped_lock lock(mutex_);
    std::erase_if(exchanges_, [](const auto& one) { return one.expired(); });
    exchanges_.push_back(exchange);
  }

  static void on_result(aws_channel_handler* /*handler*/, aws_channel_slot* /*slot*/, int error,
                        void* context) {
    if (error == 0) return;
    for (const auto& one : static_cast<HandshakeWatch*>(context)->all()) {
      if (const auto exchange = one.lock()) exchange->fail_if_unconnected(error);
    }
  }
  static void on_pool_closed(void* context) { delete static_cast<HandshakeWatch*>(context); }

 private:
  std::vector<std::weak_ptr<Exchange>> all() {
    const std::scoped_lock lock(mutex_);
    return exchanges_;
  }

  std::mutex mutex_;
  std::vector<std::weak_ptr<Exchange>> exchanges_;
};

enum class PoolKind : uint8_t { kForeground, kBackground, kSingleUse };

struct Pool {
  Owned<aws_http_connection_manager, aws_http_connection_manager_release> connections;
  HandshakeWatch* handshakes = nullptr;  // owned by `connections`, which closes asynchronously
};

void on_credentials(aws_credentials* found, int /*error*/, void* context) {
  const std::unique_ptr<Transport::Done<Credentials>> done(
      static_cast<Transport::Done<Credentials>*>(context));
  if (found == nullptr) {
    // Transient, because a container or instance metadata service may be down.
    (*done)(make_error(ErrorCode::kRequestTimeOut, Cause::kCredentials,
                       "the AWS credential chain found no credentials; set s3.access-key and s3.secret-key"));
    return;
  }
  Credentials credentials{text_of(aws_credentials_get_access_key_id(found)),
                          text_of(aws_credentials_get_secret_access_key(found)),
                          text_of(aws_credentials_get_session_token(found))};
  if (const uint64_t seconds = aws_credentials_get_expiration_timepoint_seconds(found);
      seconds < INT64_MAX / 1000)
    credentials.expires_ms = static_cast<int64_t>(seconds) * 1000;
  (*done)(std::move(credentials));
}

// The libraries' threads must have ended before the process runs libcrypto's exit handlers. The join covers
// the threads of all transports and would time out while another one is open, so only the last one joins.
class JoinThreads {
 public:
  JoinThreads() {
    const std::scoped_lock lock(mutex_);
    ++transports_;
  }
  JoinThreads(const JoinThreads&) = delete;
  JoinThreads& operator=(const JoinThreads&) = delete;
  ~JoinThreads() {
    const std::scoped_lock lock(mutex_);
    if (--transports_ > 0) return;
    aws_thread_set_managed_join_timeout_ns(kJoinTimeoutNs);
    aws_thread_join_all_managed();
  }

 private:
  static inline std::mutex mutex_;    // NOLINT(readability-identifier-naming)
  static inline int transports_ = 0;  // NOLINT(readability-identifier-naming)
};

class AwsTransport final : public Transport {
 public:
  explicit AwsTransport(Config config) : config_(std::move(config)) {}

  Status open() {
    aws_allocator* allocator = aws_default_allocator();
    loops_.reset(aws_event_loop_group_new_default(allocator, 1, nullptr));
    if (loops_ == nullptr) return library_error(aws_last_error());
    const aws_host_resolver_default_options resolver{.max_entries = kMaxHosts, .el_group = loops_.get()};
    resolver_.reset(aws_host_resolver_new_default(allocator, &resolver));
    const aws_client_bootstrap_options bootstrap{.event_loop_group = loops_.get(),
                                                 .host_resolver = resolver_.get()};
    if (resolver_ != nullptr) bootstrap_.reset(aws_client_bootstrap_new(allocator, &bootstrap));
    if (bootstrap_ == nullptr) return library_error(aws_last_error());
    return config_.endpoint.tls || config_.sts_endpoint.tls ? open_tls() : Status();
  }

  Cancel send(Request request, Done<Response> done) override {
    PoolKind kind = request.background ? PoolKind::kBackground : PoolKind::kForeground;
    if (request.new_connection) kind = PoolKind::kSingleUse;
    if (const Status secured = request.endpoint.tls ? open_tls() : Status(); !secured.ok()) {
      done(secured.error());
      return [] {};
    }
    const Pool* pool = pool_for(request.endpoint, kind);
    if (pool == nullptr) {
      done(library_error(aws_last_error()));
      return [] {};
    }
    auto exchange = std::make_shared<Exchange>(pool->connections.get(), std::move(request), std::move(done));
    pool->handshakes->add(exchange);
    exchange->start(exchange, config_.region);
    return [exchange] { exchange->cancel(); };
  }

  void find_credentials(Done<Credentials> done) override {
    std::call_once(chain_created_, [this] {
      const std::scoped_lock lock(mutex_);
      // Pinned: once a source has supplied credentials, its failure must not switch to another identity.
      const aws_credentials_provider_chain_default_options options{
          .bootstrap = bootstrap_.get(), .tls_ctx = tls_.get(), .pin_credential_provider = true};
      chain_.reset(aws_credentials_provider_new_chain_default(aws_default_allocator(), &options));
    });
    auto* context = new Done<Credentials>(std::move(done));
    if (chain_ == nullptr ||
        aws_credentials_provider_get_credentials(chain_.get(), on_credentials, context) != AWS_OP_SUCCESS)
      on_credentials(nullptr, aws_last_error(), context);
  }

 private:
  // Blocks the first time, to read the CA certificates.
  Status open_tls() {
    const std::scoped_lock lock(mutex_);
    if (tls_ != nullptr) return {};
    aws_tls_ctx_options options{};
    aws_tls_ctx_options_init_default_client(&options, aws_default_allocator());
    aws_tls_ctx_options_set_minimum_tls_version(&options, AWS_IO_TLSv1_2);
    if (config_.ca_file.empty() || aws_tls_ctx_options_override_default_trust_store_from_path(
                                       &options, nullptr, config_.ca_file.c_str()) == AWS_OP_SUCCESS)
      tls_.reset(aws_tls_client_ctx_new(aws_default_allocator(), &options));
    const int error = aws_last_error();
    aws_tls_ctx_options_clean_up(&options);
    if (tls_ != nullptr) return {};
    return make_error(ErrorCode::kInvalidConfig,
                      "strom.s3.ca-file: failed to load CA certificates from {}: {}",
                      config_.ca_file.empty() ? "the system" : config_.ca_file, aws_error_str(error));
  }

  // The threads start with the first background request. Null after an error.
  aws_client_bootstrap* background_bootstrap() {
    if (background_bootstrap_ != nullptr) return background_bootstrap_.get();
    background_loops_.reset(
        aws_event_loop_group_new_default(aws_default_allocator(), background_threads_, nullptr));
    if (background_loops_ == nullptr) return nullptr;
    const aws_client_bootstrap_options options{.event_loop_group = background_loops_.get(),
                                               .host_resolver = resolver_.get()};
    background_bootstrap_.reset(aws_client_bootstrap_new(aws_default_allocator(), &options));
    return background_bootstrap_.get();
  }

  const Pool* pool_for(const Endpoint& endpoint, PoolKind kind) {
    const std::scoped_lock lock(mutex_);
    Pool& pool = pools_[{endpoint.url(), kind}];
    if (pool.connections != nullptr) return &pool;
    aws_client_bootstrap* bootstrap =
        kind == PoolKind::kBackground ? background_bootstrap() : bootstrap_.get();
    if (bootstrap == nullptr) return nullptr;
    pool.handshakes = new HandshakeWatch();
    const aws_socket_options socket{
        .type = AWS_SOCKET_STREAM, .domain = AWS_SOCKET_IPV4, .connect_timeout_ms = kConnectTimeoutMs};
    const aws_byte_cursor host = cursor(endpoint.host);
    aws_tls_connection_options tls{};
    if (endpoint.tls) {
      aws_tls_connection_options_init_from_ctx(&tls, tls_.get());
      aws_tls_connection_options_set_server_name(&tls, aws_default_allocator(), &host);
      aws_tls_connection_options_set_callbacks(&tls, HandshakeWatch::on_result, nullptr, nullptr,
                                               pool.handshakes);
    }
    const aws_http_connection_manager_options options{
        .bootstrap = bootstrap,
        .initial_window_size = SIZE_MAX,
        .socket_options = &socket,
        .tls_connection_options = endpoint.tls ? &tls : nullptr,
        .host = host,
        .port = endpoint.port,
        .max_connections = kind == PoolKind::kSingleUse ? kMaxHedges : config_.max_connections,
        .shutdown_complete_user_data = pool.handshakes,
        .shutdown_complete_callback = HandshakeWatch::on_pool_closed,
        .max_connection_idle_in_milliseconds = kMaxIdleMs};
    pool.connections.reset(aws_http_connection_manager_new(aws_default_allocator(), &options));
    if (endpoint.tls) aws_tls_connection_options_clean_up(&tls);
    return pool.connections != nullptr ? &pool : nullptr;
  }

  JoinThreads join_threads_;  // destroyed last
  const Config config_;
  const uint16_t background_threads_ = static_cast<uint16_t>(
      std::clamp<size_t>(async::read_resource_limits().cpu_cores / 2, 1, kMaxBackgroundThreads));
  Owned<aws_event_loop_group, aws_event_loop_group_release> loops_;
  Owned<aws_host_resolver, aws_host_resolver_release> resolver_;
  Owned<aws_client_bootstrap, aws_client_bootstrap_release> bootstrap_;
  Owned<aws_event_loop_group, aws_event_loop_group_release> background_loops_;
  Owned<aws_client_bootstrap, aws_client_bootstrap_release> background_bootstrap_;
  Owned<aws_tls_ctx, aws_tls_ctx_release> tls_;
  std::once_flag chain_created_;
  Owned<aws_credentials_provider, aws_credentials_provider_release> chain_;
  std::mutex mutex_;
  std::map<std::pair<std::string, PoolKind>, Pool> pools_;
};

}  // namespace

Result<std::shared_ptr<Transport>> make_aws_transport(const Config& config) {
  static std::once_flag initialized;
  std::call_once(initialized, [&config] {
    // With TLS, the library would allocate a whole fragment for each record of 8 KB, which costs more than
    // it saves. The setting is global, so the first store decides.
    if (!config.endpoint.tls) g_aws_channel_max_fragment_size = kFragmentBytes;
    is_starting_s2n = true;
    aws_auth_library_init(aws_default_allocator());
    is_starting_s2n = false;
  });
  auto transport = std::make_shared<AwsTransport>(config);
  STROM_TRY(transport->open());
  return std::shared_ptr<Transport>(std::move(transport));
}

Result<Headers> signed_headers(const Request& request, const std::string& region) {
  struct Signing {
    Message message;
    std::optional<int> error;
  } signing{message_of(request), std::nullopt};
  const auto done = [](aws_signing_result* result, int error, void* context) {
    auto& self = *static_cast<Signing*>(context);
    if (error == 0 && aws_apply_signing_result_to_http_request(self.message.get(), aws_default_allocator(),
                                                               result) != AWS_OP_SUCCESS)
      error = aws_last_error();
    self.error = error;
  };
  const Owned<aws_signable, aws_signable_destroy> signable(
      aws_signable_new_http_request(aws_default_allocator(), signing.message.get()));
  aws_signing_config_aws config{.config_type = AWS_SIGNING_CONFIG_AWS,
                                .region = cursor(region),
                                .signed_body_header = AWS_SBHT_X_AMZ_CONTENT_SHA256};
  config.flags.should_normalize_uri_path = 1;
  if (sign_message(request, signable.get(), config, done, &signing) != AWS_OP_SUCCESS)
    signing.error = aws_last_error();
  STROM_CHECK(signing.error.has_value(), "signing with known credentials did not complete at once");
  if (*signing.error != 0)
    return make_error(ErrorCode::kInvalidConfig, "failed to sign the request: {}",
                      aws_error_str(*signing.error));
  Headers headers;
  for (size_t i = 0; i < aws_http_message_get_header_count(signing.message.get()); ++i) {
    aws_http_header header{};
    aws_http_message_get_header(signing.message.get(), &header, i);
    headers[to_lower(text_of(header.name))] = text_of(header.value);
  }
  return headers;
}

}  // namespace strom::objectstore

#else

namespace strom::objectstore {

Result<std::shared_ptr<Transport>> make_aws_transport(const Config& /*config*/) {
  return make_error(ErrorCode::kInvalidConfig,
                    "remote.data.dir: this build has no support for object stores; build it with ./dev setup "
                    "and ./dev build, or install aws-c-auth");
}

Result<Headers> signed_headers(const Request& /*request*/, const std::string& /*region*/) {
  return make_error(ErrorCode::kInvalidConfig, "this build has no support for AWS signatures");
}

}  // namespace strom::objectstore

#endif

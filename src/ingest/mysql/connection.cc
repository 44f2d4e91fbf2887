#include "ingest/mysql/connection.h"

#include <filesystem>
#include <random>

#include <dlfcn.h>
#include <mariadb/errmsg.h>
#include <mariadb/mysql.h>
#include <mariadb/mysqld_error.h>
#include <poll.h>
#include <sys/socket.h>
// This header needs mysql.h before it.
#include <mariadb/mariadb_rpl.h>

#include "base/display_text.h"
#include "ingest/mysql/byte_reader.h"

namespace strom::ingest::mysql {
namespace {

constexpr unsigned kConnectTimeoutSeconds = 10;
constexpr std::chrono::nanoseconds kBinlogHeartbeat = Millis(25);
constexpr uint16_t kDumpWithoutBlocking = 1;
// Operators give their servers small IDs.
constexpr uint32_t kReplicaIdBase = 1U << 31;
constexpr int kUnderstandsMariaDbGtids = 4;

// Sorting must see the whole key, also where it cannot use the index.
constexpr std::string_view kSessionSetup =
    "SET SESSION character_set_results = NULL, time_zone = '+00:00', sql_mode = 'ALLOW_INVALID_DATES', "
    "autocommit = 1, "
    "completion_type = 0, sql_select_limit = 18446744073709551615, sql_big_selects = 1, "
    "sql_quote_show_create = 1, "
    "max_sort_length = 65536, sort_buffer_size = 8388608, wait_timeout = 28800, net_write_timeout = 3600, "
    "lock_wait_timeout = 120";

// The archive has the plugins beside its copy of the library, as Debian does.
std::string plugin_directory() {
  Dl_info library{};
  if (dladdr(reinterpret_cast<void*>(&mysql_init), &library) == 0) return {};
  const auto directory = std::filesystem::path(library.dli_fname).parent_path() / "libmariadb3/plugin";
  std::error_code ignored;
  return std::filesystem::is_directory(directory, ignored) ? directory.string() : "";
}

// The library's interface for these plugins. Its own header includes a file that is not installed.
struct AuthenticationPlugin {
  static constexpr int kType = 2;
  static constexpr int kFailed = 0;

  st_mysql_client_plugin header;
  int (*authenticate_user)(void* channel, MYSQL* mysql);
};

constexpr const char* kSha256Plugins[] = {"caching_sha2_password", "sha256_password"};

// If the server offers no TLS, libmariadb 3.3 continues without it, but these plugins still take the
// connection for encrypted and send the password as it is. The wrapper corrects that, so that they encrypt it
// with RSA.
template <size_t Index>
void guard_sha256_plugin(MYSQL* loader) {
  auto* plugin = reinterpret_cast<AuthenticationPlugin*>(
      mysql_client_find_plugin(loader, kSha256Plugins[Index], AuthenticationPlugin::kType));
  if (plugin == nullptr) return;
  static const auto kAuthenticate = plugin->authenticate_user;
  plugin->authenticate_user = [](void* channel, MYSQL* mysql) {
    if ((mysql->server_capabilities & CLIENT_SSL) == 0) {
      // With any of these files, the library would set the flag again.
      if (mysql->options.ssl_ca != nullptr || mysql->options.ssl_cert != nullptr ||
          mysql->options.ssl_key != nullptr)
        return AuthenticationPlugin::kFailed;
      mysql->options.use_ssl = 0;
      mysql->client_flag &= ~CLIENT_SSL;
    }
    return kAuthenticate(channel, mysql);
  };
}

// The library would first read all remaining rows.
void abandon_result(MYSQL_RES* result) {
  if (result->handle != nullptr) {
    // A server that waits for room to send notices only a reset, and keeps its locks until then.
    const linger reset{.l_onoff = 1, .l_linger = 0};
    setsockopt(mysql_get_socket(result->handle), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    mariadb_cancel(result->handle);
  }
  mysql_free_result(result);
}

}  // namespace

Connection::Connection() : mysql_(mysql_init(nullptr), mysql_close), result_(nullptr, abandon_result) {
  STROM_CHECK(mysql_ != nullptr, "failed to initialize libmariadb");
}

Result<Connection> Connection::open(const Settings& settings) {
  Connection connection;
  Status connected = connection.connect(settings, settings.ssl_mode != SslMode::kDisabled);
  // Some versions of the library fail without TLS, and others continue.
  const auto offered = connection.mysql_->server_capabilities;
  if (offered != 0 && (offered & CLIENT_SSL) == 0) {
    if (settings.ssl_mode >= SslMode::kRequired) {
      return make_error(ErrorCode::kNetwork,
                        "the source at {} does not offer TLS, which the pipeline requires",
                        connection.address_);
    }
    if (mysql_errno(connection.mysql_.get()) == CR_SSL_CONNECTION_ERROR) {
      connection = Connection();
      connected = connection.connect(settings, false);
    }
  }
  if (!connected.ok()) return connected.error();
  STROM_TRY(connection.execute("SET NAMES utf8mb4"));
  STROM_TRY(connection.execute(kSessionSetup));
  STROM_TRY(connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"));
  return connection;
}

Status Connection::connect(const Settings& settings, bool with_tls) {
  const SourceOptions& options = settings.options;
  const auto& host = options.url.hosts.front();
  address_ = fmt::format("{}:{}", host.name, host.port);
  bool accepted = true;
  const auto set = [&](mysql_option option, auto value) {
    accepted &= mysql_options(mysql_.get(), option, &value) == 0;
  };
  const auto set_text = [&](mysql_option option, const std::string& value) {
    if (!value.empty()) accepted &= mysql_options(mysql_.get(), option, value.c_str()) == 0;
  };
  set(MYSQL_OPT_PROTOCOL, unsigned{MYSQL_PROTOCOL_TCP});  // Otherwise "localhost" means a Unix socket.
  set(MYSQL_OPT_LOCAL_INFILE, 0U);  // Otherwise the server could ask for any local file.
  set(MYSQL_OPT_CONNECT_TIMEOUT, kConnectTimeoutSeconds);
  set(MYSQL_OPT_READ_TIMEOUT, static_cast<unsigned>(kReadTimeout.count()));
  set(MYSQL_OPT_WRITE_TIMEOUT, static_cast<unsigned>(kReadTimeout.count()));
  set(MYSQL_OPT_MAX_ALLOWED_PACKET, kMaxEventBytes);
  set_text(MYSQL_SET_CHARSET_NAME, "utf8mb4");
  set_text(MYSQL_PLUGIN_DIR, plugin_directory());
  guard_sha256_plugin<0>(mysql_.get());
  guard_sha256_plugin<1>(mysql_.get());
  const bool verified = settings.ssl_mode == SslMode::kVerifyIdentity;
  set_text(MARIADB_OPT_RESTRICTED_AUTH,
           fmt::format("mysql_native_password,caching_sha2_password,sha256_password,client_ed25519{}",
                       verified ? ",mysql_clear_password" : ""));
  set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, static_cast<my_bool>(verified));
  set(MYSQL_OPT_SSL_ENFORCE, static_cast<my_bool>(with_tls));
  if (with_tls) {
    set_text(MYSQL_OPT_SSL_CA, options.pipeline.setting(model::pipeline_setting::kCaFile));
    set_text(MYSQL_OPT_SSL_CERT, options.pipeline.setting(model::pipeline_setting::kCertificateFile));
    set_text(MYSQL_OPT_SSL_KEY, options.pipeline.setting(model::pipeline_setting::kKeyFile));
  }
  if (!accepted)
    return make_error(ErrorCode::kInvalidConfig,
                      "libmariadb {} refused an option; expected version 3.3 or later",
                      mysql_get_client_info());
  if (mysql_real_connect(mysql_.get(), host.name.c_str(), options.url.user.c_str(), options.password.c_str(),
                         nullptr, host.port, nullptr, 0) == nullptr) {
    const bool denied = mysql_errno(mysql_.get()) == ER_ACCESS_DENIED_ERROR;
    return make_error(denied ? ErrorCode::kAuthenticate : ErrorCode::kNetwork,
                      "failed to connect to the source at {}: {}", address_,
                      printable(mysql_error(mysql_.get())));
  }
  return {};
}

bool Connection::is_mariadb() const { return mariadb_connection(mysql_.get()) != 0; }

uint64_t Connection::version() const { return mysql_get_server_version(mysql_.get()); }

Error Connection::last_error() const {
  const unsigned number = mysql_errno(mysql_.get());
  Error error = make_error(ErrorCode::kNetwork, "error {} from the source at {}: {}", number, address_,
                           printable(mysql_error(mysql_.get())));
  switch (number) {
    case ER_ACCESS_DENIED_ERROR:
    case ER_DBACCESS_DENIED_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR:
    case ER_SPECIFIC_ACCESS_DENIED_ERROR:
      error.code = ErrorCode::kAuthorization;
      break;
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_LOCK_DEADLOCK:
    case ER_TABLE_DEF_CHANGED:
    case ER_TABLESPACE_DISCARDED:
      error.code = ErrorCode::kRequestTimeOut;
      break;
    case ER_BAD_DB_ERROR:
    case ER_NO_SUCH_TABLE:
    case ER_BAD_FIELD_ERROR:
      error.code = kTableBroken;
      break;
    case ER_MASTER_FATAL_ERROR_READING_BINLOG:
      error.message += "; if this persists, resync the pipeline";
      break;
    default:
      break;
  }
  return error;
}

Status Connection::start_query(std::string_view sql) {
  if (mysql_real_query(mysql_.get(), sql.data(), sql.size()) != 0) return last_error();
  cells_.resize(mysql_field_count(mysql_.get()));
  if (cells_.empty()) return {};
  result_.reset(mysql_use_result(mysql_.get()));
  return result_ ? Status() : last_error();
}

Result<Connection::Cells> Connection::next_row() {
  if (!result_) return Cells();
  char** row = mysql_fetch_row(result_.get());
  if (row == nullptr) {
    mysql_free_result(result_.release());
    if (mysql_errno(mysql_.get()) != 0) return last_error();
    return Cells();
  }
  const auto* lengths = mysql_fetch_lengths(result_.get());
  for (size_t i = 0; i < cells_.size(); ++i)
    cells_[i] = row[i] == nullptr ? std::nullopt : std::optional(std::string_view(row[i], lengths[i]));
  return Cells(cells_);
}

Status Connection::for_each_row(std::string_view sql, const std::function<void(Cells)>& each) {
  STROM_TRY(start_query(sql));
  while (true) {
    const Cells cells = STROM_TRY(next_row());
    if (cells.empty()) return {};
    each(cells);
  }
}

Status Connection::execute(std::string_view sql) {
  return for_each_row(sql, [](Cells) {});
}

Result<Connection::Rows> Connection::query(std::string_view sql, size_t columns) {
  Rows rows;
  STROM_TRY(for_each_row(sql, [&](Cells cells) {
    auto& row = rows.emplace_back();
    for (const auto& cell : cells) row.emplace_back(cell.value_or(""));
  }));
  if (!rows.empty() && rows[0].size() < columns) {
    return make_error(ErrorCode::kNetwork, "the source returned {} columns for '{}'; expected {}",
                      rows[0].size(), excerpt(sql), columns);
  }
  return rows;
}

Result<std::vector<std::string>> Connection::query_one(std::string_view sql, size_t columns) {
  Rows rows = STROM_TRY(query(sql, columns));
  if (rows.empty())
    return make_error(ErrorCode::kNetwork, "the source returned no row for '{}'", excerpt(sql));
  return std::move(rows[0]);
}

Status Connection::with_read_lock(const SourceName& name, const std::function<Status()>& action) {
  return while_locked(fmt::format("LOCK TABLES {} READ", quote_table(name)), action);
}

Status Connection::with_fixed_definition(const SourceName& name, const std::function<Status()>& action) {
  return while_locked(fmt::format("SELECT * FROM {} LIMIT 0", quote_table(name)), action);
}

Status Connection::while_locked(std::string_view lock, const std::function<Status()>& action) {
  // Without autocommit, InnoDB takes its own table lock too, which waits for prepared XA transactions. The
  // last two timeouts release the lock if this machine or its network fails.
  STROM_TRY(
      execute("SET SESSION autocommit = 0, innodb_table_locks = 1, lock_wait_timeout = 1, "
              "innodb_lock_wait_timeout = 1, wait_timeout = 10, net_write_timeout = 10"));
  Status status = execute(lock);
  if (status.ok()) status = action();
  for (const std::string_view release :
       {std::string_view("UNLOCK TABLES"), std::string_view("COMMIT"), kSessionSetup}) {
    if (Status released = execute(release); !released.ok()) return status.ok() ? released : status;
  }
  return status;
}

Status Connection::request_binlog(const std::string& file, uint32_t offset, AtEnd at_end) {
  STROM_TRY(execute(fmt::format(
      "SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = "
      "@@global.binlog_checksum, "
      "@master_heartbeat_period = {0}, @source_heartbeat_period = {0}, @mariadb_slave_capability = {1}",
      kBinlogHeartbeat.count(), kUnderstandsMariaDbGtids)));
  const std::unique_ptr<MARIADB_RPL, void (*)(MARIADB_RPL*)> request(mariadb_rpl_init(mysql_.get()),
                                                                     mariadb_rpl_close);
  if (!request) return last_error();
  // The server disconnects a replica with the same ID, and the library would replace 0 with 1.
  request->server_id = kReplicaIdBase | std::random_device()();
  request->start_position = offset;
  request->flags = at_end == AtEnd::kStop ? kDumpWithoutBlocking : 0;
  if (mariadb_rpl_optionsv(request.get(), MARIADB_RPL_FILENAME, file.c_str(), file.size()) != 0 ||
      mariadb_rpl_open(request.get()) != 0)
    return last_error();
  return {};
}

bool Connection::wait_readable(Millis timeout) const {
  pollfd socket{.fd = mysql_get_socket(mysql_.get()), .events = POLLIN};
  return poll(&socket, 1, static_cast<int>(timeout.count())) > 0;
}

Result<ByteView> Connection::read_event() {
  const size_t size = mysql_net_read_packet(mysql_.get());
  if (size == 0 || size >= packet_error) return last_error();
  const ByteView packet(mysql_->net.read_pos, size);
  if (packet[0] != 0)
    return make_error(ErrorCode::kNetwork, "the source at {} ended the binlog stream", address_);
  return packet.subspan(1);
}

}  // namespace strom::ingest::mysql

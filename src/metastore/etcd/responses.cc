// Decodes the responses of messages.h.
#include "auth/crypto.h"
#include "base/parse_integer.h"
#include "json/object.h"
#include "metastore/etcd/messages.h"

namespace strom::metastore::etcd {

namespace {

constexpr size_t kMaxMessageBytes = 300;

// The gateway leaves out members that have their default value.
std::string base64_field(const json::Object& fields, const char* name) {
  auto decoded = auth::from_base64(fields.optional_text(name).value_or(""));
  if (!decoded) fields.reject(name, "expected Base64");
  return std::move(decoded).value_or("");
}

// The gateway writes 64-bit numbers as strings.
template <class T = int64_t>
T number_field(const json::Object& fields, const char* name) {
  const std::string digits = fields.optional_text(name).value_or("");
  const auto number = parse_integer<T>(digits);
  if (!number && !digits.empty()) fields.reject(name, "expected an integer");
  return number.value_or(0);
}

Error error_of(const json::Object& fields) {
  const std::string message = fields.optional_text("message").value_or("").substr(0, kMaxMessageBytes);
  const bool too_many = message.contains("too many operations");
  if (too_many || message.contains("request is too large") || message.contains("larger than max")) {
    return make_error(ErrorCode::kRecordTooLarge,
                      "etcd's request limit is too low; start every member with {}",
                      too_many ? kOperationsFlag : kRequestBytesFlag);
  }
  if (message.contains("database space exceeded"))
    return make_error(kFull, Cause::kMetastore,
                      "etcd has reached its quota and refuses writes; run `strom metadata compact`");
  if (message.contains("user name is empty") || message.contains("CommonName")) {
    return make_error(
        ErrorCode::kAuthenticate,
        "etcd requires a user, but Strom authenticates only with a certificate; disable etcd's users");
  }
  // The gRPC codes INVALID_ARGUMENT, NOT_FOUND, PERMISSION_DENIED, FAILED_PRECONDITION and OUT_OF_RANGE.
  const int64_t code = fields.optional_int64(fields.has("grpc_code") ? "grpc_code" : "code").value_or(0);
  const bool final = (code == 3 || code == 5 || code == 7 || code == 9 || code == 11) &&
                     !message.contains("not supported for learner") && !message.contains("not leader");
  return {final ? ErrorCode::kUnknownServerError : ErrorCode::kNetwork, message};
}

KeyValue key_value_of(const json::Object& fields) {
  return {base64_field(fields, "key"), base64_field(fields, "value"), number_field(fields, "create_revision"),
          number_field(fields, "mod_revision"), number_field(fields, "lease")};
}

KeyValues key_values_of(const json::Object& range) {
  KeyValues found;
  for (const json::Object& fields : range.objects("kvs")) found.push_back(key_value_of(fields));
  return found;
}

StoreMember member_of(const json::Object& fields) {
  const auto first = [&fields](const char* name) {
    const std::vector<std::string> urls = fields.texts(name);
    return urls.empty() ? std::string() : urls.front();
  };
  return {.id = number_field<uint64_t>(fields, "ID"),
          .name = fields.optional_text("name").value_or(""),
          .client_url = first("clientURLs"),
          .peer_url = first("peerURLs"),
          .learner = fields.optional_boolean("isLearner").value_or(false)};
}

Response response_of(const json::Object& fields) {
  const json::Object header = fields.object("header");
  Response response{.revision = number_field(header, "revision"),
                    .cluster = number_field<uint64_t>(header, "cluster_id"),
                    .responder = number_field<uint64_t>(header, "member_id"),
                    .succeeded = fields.optional_boolean("succeeded").value_or(false),
                    .keys = key_values_of(fields),
                    .lease = number_field(fields, "ID"),
                    .ttl_seconds = number_field<int32_t>(fields, "TTL"),
                    .watch_created = fields.optional_boolean("created").value_or(false),
                    .watch_canceled = fields.optional_boolean("canceled").value_or(false),
                    .added_member = number_field<uint64_t>(fields.object("member"), "ID"),
                    .version = fields.optional_text("version").value_or(""),
                    .leader = number_field<uint64_t>(fields, "leader"),
                    .size_bytes = number_field(fields, "dbSize"),
                    .used_bytes = number_field(fields, "dbSizeInUse"),
                    .quota_bytes = number_field(fields, "dbSizeQuota")};
  for (const json::Object& result : fields.objects("responses")) {
    if (result.has("response_range"))
      response.ranges.push_back(key_values_of(result.object("response_range")));
  }
  for (const json::Object& event : fields.objects("events"))
    response.keys.push_back(key_value_of(event.object("kv")));
  for (const json::Object& member : fields.objects("members")) response.members.push_back(member_of(member));
  for (const json::Object& alarm : fields.objects("alarms"))
    response.alarmed_members.push_back(number_field<uint64_t>(alarm, "memberID"));
  for (const std::string& error : fields.texts("errors")) {
    for (const char* alarm : {"NOSPACE", "CORRUPT"}) {
      if (error.contains(alarm)) response.alarms.emplace_back(alarm);
    }
  }
  return response;
}

}  // namespace

Result<Response> decode_response(std::string_view text) {
  const json::Sorted json = json::parse_or_null(text);
  Status status;
  const json::Object fields(json, status);
  if (fields.has("message")) return error_of(fields);
  if (fields.has("error")) return error_of(fields.object("error"));
  Response response = response_of(fields.has("result") ? fields.object("result") : fields);
  if (json.is_object() && status.ok()) return response;
  return make_error(ErrorCode::kNetwork,
                    "the response is not one of etcd's JSON gateway; check the port, the strom.etcd.ssl "
                    "options and etcd's --enable-grpc-gateway");
}

}  // namespace strom::metastore::etcd

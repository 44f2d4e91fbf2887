// Decodes the responses of messages.h.
#include <charconv>

#include <nlohmann/json.hpp>

#include "auth/crypto.h"
#include "metastore/etcd/messages.h"

namespace strom::metastore::etcd {

namespace {

using Json = nlohmann::json;

constexpr size_t kMaxMessageBytes = 300;

// Reads the members of an object. An absent one has its default, and one of the wrong type clears `valid`.
class Fields {
 public:
  Fields(const Json* json, bool& valid) : json_(json), valid_(valid) {}

  bool has(const char* name) const { return json_ != nullptr && json_->contains(name); }
  Fields object(const char* name) const { return {find(name, Json::value_t::object), valid_}; }

  bool flag(const char* name) const {
    const Json* value = find(name, Json::value_t::boolean);
    return value != nullptr && value->get<bool>();
  }

  std::string_view text(const char* name) const {
    const Json* value = find(name, Json::value_t::string);
    return value == nullptr ? std::string_view() : value->get_ref<const std::string&>();
  }

  std::string bytes(const char* name) const {
    auto decoded = auth::from_base64(text(name));
    valid_ = valid_ && decoded;
    return std::move(decoded).value_or("");
  }

  // The gateway writes 64-bit numbers as strings.
  template <class T = int64_t>
  T number(const char* name) const {
    const std::string_view digits = text(name);
    T value = 0;
    if (digits.empty()) return value;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), value);
    valid_ = valid_ && error == std::errc() && end == digits.end();
    return value;
  }

  uint64_t code(const char* name) const {
    const Json* value = find(name, Json::value_t::number_unsigned);
    return value == nullptr ? 0 : value->get<uint64_t>();
  }

  std::vector<Fields> objects(const char* name) const {
    std::vector<Fields> elements;
    if (const Json* array = find(name, Json::value_t::array)) {
      for (const Json& element : *array) elements.emplace_back(typed(element, Json::value_t::object), valid_);
    }
    return elements;
  }

  std::vector<std::string> texts(const char* name) const {
    std::vector<std::string> elements;
    if (const Json* array = find(name, Json::value_t::array)) {
      for (const Json& element : *array) {
        if (typed(element, Json::value_t::string) != nullptr) elements.push_back(element.get<std::string>());
      }
    }
    return elements;
  }

 private:
  const Json* typed(const Json& value, Json::value_t type) const {
    if (value.type() == type) return &value;
    valid_ = valid_ && value.is_null();
    return nullptr;
  }

  const Json* find(const char* name, Json::value_t type) const {
    if (json_ == nullptr) return nullptr;
    const auto found = json_->find(name);
    return found == json_->end() ? nullptr : typed(*found, type);
  }

  const Json* json_;
  bool& valid_;
};

Error error_of(const Fields& fields) {
  const std::string_view message = fields.text("message").substr(0, kMaxMessageBytes);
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
  const uint64_t code = fields.code(fields.has("grpc_code") ? "grpc_code" : "code");
  const bool final = (code == 3 || code == 5 || code == 7 || code == 9 || code == 11) &&
                     !message.contains("not supported for learner") && !message.contains("not leader");
  return {final ? ErrorCode::kUnknownServerError : ErrorCode::kNetwork, std::string(message)};
}

KeyValue key_value_of(const Fields& fields) {
  return {fields.bytes("key"), fields.bytes("value"), fields.number("create_revision"),
          fields.number("mod_revision"), fields.number("lease")};
}

KeyValues key_values_of(const Fields& range) {
  KeyValues found;
  for (const Fields& fields : range.objects("kvs")) found.push_back(key_value_of(fields));
  return found;
}

StoreMember member_of(const Fields& fields) {
  const auto first = [&fields](const char* name) {
    const std::vector<std::string> urls = fields.texts(name);
    return urls.empty() ? std::string() : urls.front();
  };
  return {.id = fields.number<uint64_t>("ID"),
          .name = std::string(fields.text("name")),
          .client_url = first("clientURLs"),
          .peer_url = first("peerURLs"),
          .learner = fields.flag("isLearner")};
}

Response response_of(const Fields& fields) {
  const Fields header = fields.object("header");
  Response response{.revision = header.number("revision"),
                    .cluster = header.number<uint64_t>("cluster_id"),
                    .responder = header.number<uint64_t>("member_id"),
                    .succeeded = fields.flag("succeeded"),
                    .keys = key_values_of(fields),
                    .lease = fields.number("ID"),
                    .ttl_seconds = fields.number<int32_t>("TTL"),
                    .watch_created = fields.flag("created"),
                    .watch_canceled = fields.flag("canceled"),
                    .added_member = fields.object("member").number<uint64_t>("ID"),
                    .version = std::string(fields.text("version")),
                    .leader = fields.number<uint64_t>("leader"),
                    .size_bytes = fields.number("dbSize"),
                    .used_bytes = fields.number("dbSizeInUse"),
                    .quota_bytes = fields.number("dbSizeQuota")};
  for (const Fields& result : fields.objects("responses")) {
    if (result.has("response_range"))
      response.ranges.push_back(key_values_of(result.object("response_range")));
  }
  for (const Fields& event : fields.objects("events"))
    response.keys.push_back(key_value_of(event.object("kv")));
  for (const Fields& member : fields.objects("members")) response.members.push_back(member_of(member));
  for (const Fields& alarm : fields.objects("alarms"))
    response.alarmed_members.push_back(alarm.number<uint64_t>("memberID"));
  for (const std::string& error : fields.texts("errors")) {
    for (const char* alarm : {"NOSPACE", "CORRUPT"}) {
      if (error.contains(alarm)) response.alarms.emplace_back(alarm);
    }
  }
  return response;
}

}  // namespace

Result<Response> decode_response(std::string_view text) {
  // model::parse_json_object takes quadratic time for an array of objects. This parser does not recurse.
  const Json json = Json::parse(text, nullptr, false);
  bool valid = json.is_object();
  const Fields fields(valid ? &json : nullptr, valid);
  if (fields.has("message")) return error_of(fields);
  if (fields.has("error")) return error_of(fields.object("error"));
  Response response = response_of(fields.has("result") ? fields.object("result") : fields);
  if (valid) return response;
  return make_error(ErrorCode::kNetwork,
                    "the response is not one of etcd's JSON gateway; check the port, the strom.etcd.ssl "
                    "options and etcd's --enable-grpc-gateway");
}

}  // namespace strom::metastore::etcd

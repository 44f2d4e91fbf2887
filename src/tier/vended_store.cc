#include "tier/vended_store.h"

#include <algorithm>
#include <mutex>

#include "model/store_option_names.h"
#include "model/store_settings.h"
#include "objectstore/token.h"

namespace strom::tier {

namespace {

constexpr int64_t kShortestTokenUseMs = 1000;
constexpr int64_t kLongestTokenUseMs = 3'600'000;
constexpr int64_t kTokenRetryMs = 10'000;

class VendedStore final : public lake::Store {
 public:
  VendedStore(std::unique_ptr<lake::Store> own, std::shared_ptr<lake::Cloud> cloud, model::Properties catalog,
              RequestToken request)
      : own_(std::move(own)),
        cloud_(std::move(cloud)),
        catalog_(std::move(catalog)),
        request_(std::move(request)) {}

  Result<std::optional<Buffer>> read(const std::string& path) override {
    return with_token<std::optional<Buffer>>([&](lake::Store& store) { return store.read(path); });
  }
  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override {
    return with_token<Buffer>([&](lake::Store& store) { return store.read_range(path, offset, length); });
  }
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override {
    return with_token<std::vector<fs::FileEntry>>([&](lake::Store& store) { return store.list(directory); });
  }
  Status write(const std::string& path, Buffer content) override {
    return own_->write(path, std::move(content));
  }
  Result<bool> create(const std::string& path, Buffer content) override {
    return own_->create(path, std::move(content));
  }
  Status upload(const std::string& local_path, const std::string& path) override {
    return own_->upload(local_path, path);
  }
  Status remove(const std::string& path) override { return own_->remove(path); }
  int64_t now_ms() override { return own_->now_ms(); }
  uint64_t random() override { return own_->random(); }

 private:
  using Opened = Result<std::shared_ptr<lake::Store>>;

  // S3 rejects an expired token with status 400 or 403, and the clocks may disagree on when that is.
  template <class T, class Read>
  Result<T> with_token(const Read& read_from) {
    const Opened first = current(nullptr);
    Result<T> result = first.ok() ? read_from(**first) : Result<T>(first.error());
    if (result.ok() || result.cause() == Cause::kNotFound) return result;
    if (first.ok()) {
      const Opened renewed = current(first->get());
      if (!renewed.ok() || *renewed != *first)
        result = renewed.ok() ? read_from(**renewed) : Result<T>(renewed.error());
      if (result.ok() || result.cause() != Cause::kDenied) return result;
    }
    Result<T> own = read_from(*own_);
    if (own.ok() || own.cause() != Cause::kCredentials) return own;
    return reword(own.error(), "{}. The cluster's temporary credentials failed too: {}", own.error().message,
                  result.error().message);
  }

  // A store that has `failed` is replaced before its time.
  Opened current(const lake::Store* failed) {
    const std::scoped_lock lock(mutex_);
    const int64_t now = now_ms();
    const bool is_suspect = opened_.ok() && opened_->get() == failed;
    if (now < renew_at_ms_ && !is_suspect) return opened_;
    const Result<fs::AccessToken> token = request_();
    Opened fresh = token.ok() ? open(*token) : Opened(token.error());
    if (fresh.ok()) {
      expires_ms_ = std::min(token->expires_ms.value_or(INT64_MAX), now + 2 * kLongestTokenUseMs);
      renew_at_ms_ = now + std::max((std::max(expires_ms_, now) - now) / 2, kShortestTokenUseMs);
    } else {
      renew_at_ms_ = now + (fresh.code() == ErrorCode::kAuthorization ? kShortestTokenUseMs : kTokenRetryMs);
      // The old token covers an outage of the server or of STS.
      if (opened_.ok() && now < expires_ms_ && fresh.code() != ErrorCode::kAuthorization) return opened_;
    }
    opened_ = std::move(fresh);
    return opened_;
  }

  Opened open(const fs::AccessToken& token) const {
    const objectstore::Config issued =
        STROM_TRY(objectstore::config_of_token(token, [](const char*) { return std::string(); }));
    const objectstore::Credentials keys = issued.credentials.value_or(objectstore::Credentials());
    model::Properties options = catalog_;
    if (issued.kind == StoreKind::kAzure) {
      options.set("adls.token", keys.session_token);
    } else if (issued.kind == StoreKind::kOss) {
      options.set("fs.oss.accessKeyId", keys.access_key);
      options.set("fs.oss.accessKeySecret", keys.secret_key);
      options.set("fs.oss.securityToken", keys.session_token);
    } else {
      options.set("s3.access-key-id", keys.access_key);
      options.set("s3.secret-access-key", keys.secret_key);
      options.set("s3.session-token", keys.session_token);
    }
    return cloud_->open_store(options);
  }

  const std::unique_ptr<lake::Store> own_;
  const std::shared_ptr<lake::Cloud> cloud_;
  const model::Properties catalog_;
  const RequestToken request_;
  std::mutex mutex_;  // guards the rest
  Opened opened_ = Error{ErrorCode::kSecurityToken, "no token was requested"};
  int64_t renew_at_ms_ = 0;
  int64_t expires_ms_ = 0;
};

}  // namespace

bool lacks_store_keys(model::LakeFormat format, const model::Properties& options) {
  const model::Properties catalog = model::catalog_settings(options, format);
  const std::optional<StoreKind> kind = store_kind_of(model::setting_or(catalog, "warehouse"));
  if (catalog.contains("uri") || !kind) return false;
  const model::Properties store = model::store_settings(options, format);
  const auto are_unset = [](std::initializer_list<const char*> variables) {
    return std::ranges::all_of(variables,
                               [](auto name) { return objectstore::process_environment(name).empty(); });
  };
  if (model::has_store_login(store, *kind)) return false;
  if (kind == StoreKind::kOss) return are_unset({"OSS_ACCESS_KEY_ID"});
  if (kind == StoreKind::kAzure) {
    return are_unset({"AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN", "AZURE_CLIENT_ID"});
  }
  return kind == StoreKind::kS3 && !store.contains("s3.access-key") && !store.contains("s3.secret-key") &&
         are_unset({"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"});
}

std::unique_ptr<lake::Store> open_vended_store(std::unique_ptr<lake::Store> own,
                                               std::shared_ptr<lake::Cloud> cloud, model::Properties catalog,
                                               RequestToken request) {
  return std::make_unique<VendedStore>(std::move(own), std::move(cloud), std::move(catalog),
                                       std::move(request));
}

}  // namespace strom::tier

#include "objectstore/session_policy.h"

#include <map>

#include "base/contains.h"
#include "json/json.h"

namespace strom::objectstore {

namespace {

using Statements = std::vector<nlohmann::json>;

constexpr char kDenialMark = '!';  // An entry of denied_keys() is !SUFFIX!URI.

std::string bucket_arn(const std::string& bucket, const Config& config) {
  if (config.kind == StoreKind::kOss) return "acs:oss:*:*:" + bucket;
  std::string_view partition = "aws";
  if (config.region.starts_with("cn-")) partition = "aws-cn";
  if (config.region.starts_with("us-gov-")) partition = "aws-us-gov";
  return fmt::format("arn:{}:s3:::{}", partition, bucket);
}

// Matches the keys below a directory. The slash keeps `t` from matching `t2`, and the escapes keep characters
// of the name from acting as wildcards or variables. OSS has no variables, so there an escaped name matches
// no key.
std::string key_pattern(const Location& directory, const Config& config) {
  const std::string_view special = config.kind == StoreKind::kOss ? "*?" : "*?$";
  std::string pattern;
  for (const char c : directory.prefix())
    pattern += special.contains(c) ? fmt::format("${{{}}}", c) : std::string(1, c);
  return pattern + "*";
}

nlohmann::json allow_statement(const std::vector<std::string>& actions,
                               const std::vector<std::string>& resources) {
  return {{"Effect", "Allow"}, {"Action", actions}, {"Resource", resources}};
}

nlohmann::json allow_reading(const std::vector<Location>& directories, const Config& config) {
  std::vector<std::string> objects;
  objects.reserve(directories.size());
  for (const Location& directory : directories)
    objects.push_back(
        fmt::format("{}/{}", bucket_arn(directory.bucket, config), key_pattern(directory, config)));
  return allow_statement({config.kind == StoreKind::kOss ? "oss:GetObject" : "s3:GetObject"}, objects);
}

std::vector<std::string> denied_objects(const fs::TokenScope& scope, const Config& config) {
  std::vector<std::string> objects;
  for (const std::string& entry : scope.readable) {
    if (!entry.starts_with(kDenialMark)) continue;
    const size_t end = entry.find(kDenialMark, 1);
    for (const Location& directory : outermost_locations({entry.substr(end + 1)}, config.kind)) {
      objects.push_back(fmt::format("{}/{}{}", bucket_arn(directory.bucket, config),
                                    key_pattern(directory, config), entry.substr(1, end - 1)));
    }
  }
  return objects;
}

// STS accepts only Latin-1, so other characters are escaped.
std::string policy_document(Statements statements, const Config& config) {
  if (config.sts_endpoint.is_aws()) statements.push_back(allow_statement({"kms:Decrypt"}, {"*"}));
  const nlohmann::json document{{"Version", config.kind == StoreKind::kOss ? "1" : "2012-10-17"},
                                {"Statement", statements}};
  return json::print(document, {.ascii = true});
}

}  // namespace

std::string read_only_policy(const std::vector<Location>& roots, const Config& config) {
  std::vector<std::string> buckets;
  buckets.reserve(roots.size());
  for (const Location& root : roots) {
    std::string arn = bucket_arn(root.bucket, config);
    if (!contains(buckets, arn)) buckets.push_back(std::move(arn));
  }
  // Hadoop's S3A probes the bucket, and lists to tell files from directories.
  std::vector<std::string> actions{"s3:ListBucket", "s3:GetBucketLocation"};
  if (config.kind == StoreKind::kOss) actions = {"oss:ListObjects"};
  return policy_document({allow_reading(roots, config), allow_statement(actions, buckets)}, config);
}

std::vector<Location> outermost_locations(const std::vector<std::string>& directories, StoreKind kind) {
  std::map<std::string, Location> sorted;
  for (const std::string& uri : directories) {
    if (store_kind_of(uri) != kind) continue;
    if (const auto parsed = parse_location(uri); parsed.ok())
      sorted.emplace(parsed->bucket + "/" + parsed->prefix(), *parsed);
  }
  std::vector<Location> outermost;
  std::string_view last;
  for (const auto& [path, location] : sorted) {
    if (!last.empty() && path.starts_with(last)) continue;
    last = path;
    outermost.push_back(location);
  }
  return outermost;
}

std::string denied_keys(std::string_view directory, std::string_view suffix) {
  STROM_CHECK(!suffix.contains(kDenialMark), "invalid suffix of denied keys: {}", suffix);
  return fmt::format("{0}{1}{0}{2}", kDenialMark, suffix, directory);
}

std::string scoped_policy(const fs::TokenScope& scope, const Config& config) {
  std::vector<std::string> all = scope.readable;
  all.insert(all.end(), scope.listable.begin(), scope.listable.end());
  const std::vector<Location> readable = outermost_locations(all, config.kind);
  if (readable.empty()) return "";
  Statements statements{allow_reading(readable, config)};
  if (const std::vector<std::string> denied = denied_objects(scope, config); !denied.empty())
    statements.push_back({{"Effect", "Deny"}, {"Action", statements[0]["Action"]}, {"Resource", denied}});
  std::map<std::string, std::vector<std::string>> prefixes;  // by bucket
  for (const Location& directory : outermost_locations(scope.listable, config.kind))
    prefixes[directory.bucket].push_back(key_pattern(directory, config));
  const bool is_oss = config.kind == StoreKind::kOss;
  for (const auto& [bucket, patterns] : prefixes) {
    statements.push_back(
        allow_statement({is_oss ? "oss:ListObjects" : "s3:ListBucket"}, {bucket_arn(bucket, config)}));
    statements.back()["Condition"]["StringLike"][is_oss ? "oss:Prefix" : "s3:prefix"] = patterns;
  }
  return policy_document(std::move(statements), config);
}

}  // namespace strom::objectstore

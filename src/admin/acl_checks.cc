#include "admin/acl_checks.h"

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::admin {

Status check_rule_can_match(const auth::Acl& rule) {
  const auth::Principal& principal = rule.principal;
  if (principal.name == auth::kWildcard && principal.type != auth::kWildcard) {
    return make_error(ErrorCode::kInvalidConfig, "principal {} matches nobody; use '*' for every principal",
                      principal.to_string());
  }
  if (principal.type != "User" && to_lower(principal.type) == "user") {
    return make_error(ErrorCode::kInvalidConfig, "principal types are case-sensitive; use User:{}",
                      principal.name);
  }
  // A certificate's distinguished name has commas too.
  if (principal.name.contains(',') && !principal.name.contains('=')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--principal takes one name, found '{}'; grant to each in turn", principal.name);
  }
  if (rule.operation == auth::Operation::kCreate && rule.resource.type == auth::ResourceType::kTable) {
    return make_error(ErrorCode::kInvalidConfig,
                      "CREATE has no effect on a table; grant it with --database to allow creating tables");
  }
  if (is_prefix_type(rule.resource.type) && rule.resource.name.ends_with('*')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a prefix has no wildcard, found '{}'; leave out the *, or grant on the name * for all",
                      excerpt(rule.resource.name));
  }
  if (!is_fluss_type(rule.resource.type) && rule.resource.name != auth::kWildcard &&
      rule.resource.name.ends_with('*')) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "'{}' looks like a prefix, but names match exactly; grant on a prefix, on each name, or on *",
        excerpt(rule.resource.name));
  }
  return {};
}

}  // namespace strom::admin

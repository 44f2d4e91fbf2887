// The metadata nodes of the built-in schema registry. Pure; any thread. Format:
// docs/formats/schema-registry.md. Fluss has no counterpart.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "rpc/proto/registry.pb.h"

namespace strom::server::schemas {

using Schema = proto::PbRegistrySchema;
using Subject = proto::PbSubject;
using Version = proto::PbSubjectVersion;

std::string schema_node(int32_t id);
// Returns the name of a subject's node, which is a hash.
std::string subject_key(std::string_view name);
std::string subject_node(std::string_view key);

// Every change rewrites this node at the version that it read.
struct Head {
  int64_t next_id = 1;
  // The last changes, oldest first, each as SUBJECT_KEY:RANDOM. A server that knows one reads only the
  // subjects after it.
  std::vector<std::string> changes = {};
};

// Returns a lower bound of Head::next_id for an ID that may have been imported. One in the upper half of the
// range sets none, so that it cannot use up all IDs.
inline int64_t next_id_after(int32_t id, int64_t gap = 0) { return id > INT32_MAX / 2 ? 1 : id + gap + 1; }

inline bool has_annotations(const Schema& schema) {
  return !schema.metadata().empty() || !schema.rule_set().empty();
}
// Returns a hash of all but the schema's own ID, its GUID and its problem.
std::string digest_of(const Schema& schema);
// A subject without versions and settings has no node.
bool is_unused(const Subject& subject);

std::string encode_node(const Head& head);
std::string encode_node(const Schema& schema);
std::string encode_node(const Subject& subject);
// These fail with kCorruptRecord.
Result<Head> parse_head(std::string_view text);
Result<Schema> parse_schema(std::string_view text);
Result<Subject> parse_subject(std::string_view text);

}  // namespace strom::server::schemas

// Catalog: the content of the built-in schema registry. Pure; any thread.
#pragma once

#include <map>

#include "server/schemas/nodes.h"

namespace strom::server::schemas {

struct Catalog {
  struct Entry {
    Schema schema;
    std::string digest;
    size_t node_bytes = 0;
  };

  std::map<std::string, Subject> subjects;  // by subject_key()
  std::map<int32_t, Entry> schemas;

  // Returns an unused subject if there is none. The empty name stands for the global settings.
  Subject subject(const std::string& name) const;
  // These two return the setting that is in effect.
  std::string compatibility(const Subject& of) const;
  std::string mode(const Subject& of) const;
  // It changes with the subject and with the global settings.
  int64_t revision(const Subject& of) const { return of.modified_ms() + subject("").modified_ms(); }

  // Returns the subjects that have matching versions, by name and with only those. Soft-deleted versions
  // match too.
  std::vector<Subject> matches(const proto::PbVersionFilter& filter) const;
};

// Accepts the empty name. Fails with a model::registry_error().
Status validate_subject_name(std::string_view name);

}  // namespace strom::server::schemas

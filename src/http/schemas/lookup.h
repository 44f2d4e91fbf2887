// Finds the version of a subject that has a given schema. Lives on: the registry's loop.
#pragma once

#include "http/schemas/checks.h"
#include "json/object.h"

namespace strom::http::schemas {

// What a request with a schema in its body knows about its subject.
struct SubjectView {
  proto::ReadRegistryResponse state;
  json::Sorted config;             // the settings in effect
  proto::PbRegistrySchema latest;  // empty if the subject has no live version, or is being imported

  bool imports() const { return state.mode() == "IMPORT"; }
  bool is_set(std::string_view setting) const { return json::member(config, setting) == true; }
};

async::Task<Result<SubjectView>> read_view(Call& call);
// Whether the parameter or the setting `normalize` applies.
bool normalizes(const Call& call, const SubjectView& view);

struct Wanted {
  proto::PbRegistrySchema schema;  // checked without `normalize`. Its ID counts unless it is 0.
  int32_t version = 0;             // the same
  bool with_deleted = false;
  bool registers = false;  // The settings would add metadata and rules, so only a version with those matches.
};

// Among equal versions, it prefers one with the same text, and then the newest.
async::Task<Result<std::optional<proto::PbSubjectVersion>>> find_registered(Call& call,
                                                                            const SubjectView& view,
                                                                            Wanted wanted);

}  // namespace strom::http::schemas

// JsonBody: a request's JSON object, read strictly. Its accessors return defaults after an error, and
// status() returns the first one. Pure; any thread.
#pragma once

#include "json/object.h"

namespace strom::http {

class JsonBody : public json::OrderedObject {
 public:
  // An empty text is an empty object. Fields other than `names`, and duplicate fields, are errors.
  JsonBody(std::string_view text, Names names);
  JsonBody(const JsonBody&) = delete;
  JsonBody& operator=(const JsonBody&) = delete;

  // Reads an object of strings and nulls. Booleans and integers are taken as their text.
  std::vector<std::pair<std::string, std::optional<std::string>>> settings(Name name) const;
  // Reads an array of objects with the fields `names`.
  std::vector<json::OrderedObject> objects(Name name, Names names) const;

  // The error is kInvalidConfig, and names the field.
  Status status() const;

 private:
  json::Ordered root_;
  mutable Status first_error_;
};

}  // namespace strom::http

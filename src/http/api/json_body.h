// JsonBody: reads a request's JSON object strictly. Its accessors return defaults after an error, and
// status() returns the first one. A null counts as an absent field. Pure; any thread.
#pragma once

#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/result.h"

namespace strom::http {

class JsonBody {
 public:
  using Names = std::initializer_list<std::string_view>;

  // An empty text is an empty object. Fields other than `names`, and duplicate fields, are errors.
  JsonBody(std::string_view text, Names names);

  std::optional<std::string> text(std::string_view name) const;
  std::string required_text(std::string_view name) const;
  std::optional<bool> flag(std::string_view name) const;
  std::optional<int32_t> positive(std::string_view name) const;
  std::vector<std::string> texts(std::string_view name) const;
  // Reads an object of strings and nulls. Booleans and integers are taken as their text.
  std::vector<std::pair<std::string, std::optional<std::string>>> entries(std::string_view name) const;
  // Reads an array of objects with the fields `names`. They share this object's status.
  std::vector<JsonBody> objects(std::string_view name, Names names) const;

  void reject(std::string_view name, std::string_view reason) const;
  // The error is kInvalidConfig, and names the field.
  Status status() const;

 private:
  struct Document;
  using Value = nlohmann::ordered_json;

  JsonBody(std::shared_ptr<Document> document, const Value& object, std::string prefix)
      : document_(std::move(document)), object_(&object), prefix_(std::move(prefix)) {}
  void fail(std::string message) const;
  void check_names(Names names) const;
  const Value* find(std::string_view name, bool (Value::*has_type)() const noexcept,
                    std::string_view expected) const;

  std::shared_ptr<Document> document_;
  const Value* object_;
  std::string prefix_;  // such as "columns[2]."
};

}  // namespace strom::http

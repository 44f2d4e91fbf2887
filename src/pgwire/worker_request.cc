#include "pgwire/worker_request.h"

#include <type_traits>

#include "base/bytes.h"
#include "pgwire/numbers.h"

namespace strom::pgwire {

namespace {

// `Request` is const for a writer.
template <class Request, class Codec>
void visit_request(Request& request, Codec& codec) {
  codec(request.execute);
  codec(request.sql);
  codec(request.user);
  codec(request.database);
  codec(request.search_path);
  codec(request.settings);
  codec(request.process_id);
  codec(request.parameter_types);
  codec(request.values);
  codec(request.value_formats);
  codec(request.result_formats);
  codec(request.described_types);
}

struct RequestWriter {
  std::string out;

  void operator()(int64_t number) { append_be(out, static_cast<uint32_t>(number)); }
  void operator()(const std::string& text) {
    (*this)(std::ssize(text));
    out += text;
  }
  void operator()(const std::pair<std::string, std::string>& pair) {
    (*this)(pair.first);
    (*this)(pair.second);
  }
  template <class T>
  void operator()(const std::optional<T>& item) {
    (*this)(item ? 1 : 0);
    if (item) (*this)(*item);
  }
  template <class T>
  void operator()(const std::vector<T>& list) {
    (*this)(std::ssize(list));
    for (const T& item : list) (*this)(item);
  }
};

struct RequestReader {
  std::string_view rest;
  bool failed = false;

  std::string_view take(size_t size) {
    failed = failed || size > rest.size();
    const std::string_view taken = rest.substr(0, failed ? 0 : size);
    rest.remove_prefix(taken.size());
    return taken;
  }
  uint32_t number() {
    const std::string_view bytes = take(4);
    return failed ? 0 : load_be<uint32_t>(as_bytes(bytes).data());
  }

  template <class T>
    requires std::is_integral_v<T>
  void operator()(T& value) {
    value = static_cast<T>(number());
  }
  void operator()(std::string& text) { text = take(number()); }
  void operator()(std::pair<std::string, std::string>& pair) {
    (*this)(pair.first);
    (*this)(pair.second);
  }
  template <class T>
  void operator()(std::optional<T>& item) {
    if (number() != 0) (*this)(item.emplace());
  }
  template <class T>
  void operator()(std::vector<T>& list) {
    for (uint32_t count = number(); count > 0 && !failed; --count) (*this)(list.emplace_back());
  }
};

}  // namespace

std::string WorkerRequest::encode() const {
  RequestWriter writer;
  visit_request(*this, writer);
  return std::move(writer.out);
}

Result<WorkerRequest> WorkerRequest::decode(std::string_view bytes) {
  WorkerRequest request;
  RequestReader reader{bytes};
  visit_request(request, reader);
  if (reader.failed || !reader.rest.empty())
    return make_error(ErrorCode::kCorruptMessage,
                      "invalid request from the PostgreSQL port: a length is wrong");
  return request;
}

}  // namespace strom::pgwire

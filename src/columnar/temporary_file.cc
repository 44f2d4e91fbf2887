#include "columnar/temporary_file.h"

#include <cstdlib>
#include <system_error>

#include <unistd.h>

namespace strom::columnar {

Result<int> open_temporary_file() {
  const char* named = std::getenv("TMPDIR");
  const std::string directory = named != nullptr && *named != '\0' ? named : "/tmp";
  std::string path = directory + "/strom-lake-XXXXXX";
  const int fd = mkstemp(path.data());
  if (fd < 0) {
    return make_error(ErrorCode::kStorage,
                      "cannot create a temporary file in {}: {}; set TMPDIR to a writable directory",
                      directory, std::generic_category().message(errno));
  }
  unlink(path.c_str());
  return fd;
}

}  // namespace strom::columnar

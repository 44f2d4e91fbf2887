// The hidden command http-upload, which a server runs for each upload (src/http/api/write_rows.h). It reads
// an UploadJob from standard input and the file from descriptor 3, and prints the body of the HTTP response.
#pragma once

#include "cli/commands.h"

namespace strom::app {

Command add_upload_command(CLI::App& app);

}  // namespace strom::app

// The hidden command http-upload, which a server runs for each upload (src/http/api/write_rows.h). It reads
// an UploadJob from standard input and the file from descriptor 3, and prints the body of the HTTP response.
#pragma once

#include <optional>
#include <string>

#include "admin/embedded_upload.h"
#include "cli/commands.h"

namespace strom::app {

Command add_upload_command(CLI::App& app);

// Writes or deletes rows as the command does, but on the calling thread. Returns the body of the response, or
// nothing if the file needs the command's process; then nothing was written.
std::optional<std::string> run_embedded_upload(const admin::EmbeddedUpload& upload);

}  // namespace strom::app

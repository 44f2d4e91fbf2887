// Engine: the TLS state of one connection, without I/O. Ciphertext goes in and out through memory, so the
// engine can move between threads with its connection. Internal to the module. One thread at a time.
//
//   input_room(), received()  -->  handshake(), decrypt()      encrypt(), handshake()  -->  take_output()
//
// Errors are kAuthenticate if a retry cannot help (a certificate, no common protocol), else kNetwork.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "tls/context.h"
#include "tls/openssl.h"

namespace strom::tls {

class Engine {
 public:
  static constexpr size_t kRecordSize = 16 * 1024;  // of plaintext, at most

  static Result<std::unique_ptr<Engine>> server(const Context& context, bool require_certificate);
  // The server's certificate must be valid for `host`.
  static Result<std::unique_ptr<Engine>> client(const Context& context, const std::string& host);
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  ~Engine() = default;

  // Where the next ciphertext goes, and how much has arrived. Only when more input is needed.
  MutableBytes input_room();
  void received(size_t count);
  ByteView input() const { return ByteView(input_.bytes()).subspan(input_begin_, input_end_ - input_begin_); }

  // See small_buffers.h.
  void keep_buffers_small();

  // False if it needs more input. There may be output afterwards, also after an error.
  Result<bool> handshake();
  // The number of bytes, 0 at the end of the stream, or nothing if it needs more input.
  Result<std::optional<size_t>> decrypt(MutableBytes into);
  // Whether a record has arrived only in part.
  bool within_record() const { return SSL_has_pending(ssl_.get()) == 1; }

  // Makes room for the ciphertext of that many bytes.
  void expect_plaintext(size_t size);
  Status encrypt(ByteView plaintext);
  size_t output_size() const { return output_end_; }
  Slice take_output();

  // See subject_name(); empty if the peer has sent no certificate.
  std::string peer_name() const;

 private:
  Engine() = default;
  static Result<std::unique_ptr<Engine>> create(const Context& context);
  static const BIO_METHOD* memory_method();
  static int read_input(BIO* bio, char* into, size_t size, size_t* count);
  static int write_output(BIO* bio, const char* bytes, size_t size, size_t* count);
  static int note_certificate(int valid, X509_STORE_CTX* store);
  void reserve_output(size_t size);
  Error fail();
  std::string describe_bad_certificate(long reason) const;

  Owned<SSL> ssl_;
  SharedBuffer input_;
  size_t input_begin_ = 0;
  size_t input_end_ = 0;
  SharedBuffer output_;
  size_t output_end_ = 0;
  std::string host_;            // that a client expects
  std::string ca_setting_;      // for messages
  std::string rejected_names_;  // of a peer certificate that failed verification
  bool established_ = false;    // the peer has sent data, so it has accepted the handshake
  bool small_buffers_ = false;
  std::optional<Error> failure_;
};

}  // namespace strom::tls

// Identity: which cluster this process belongs to, and the mismatches that it currently finds in other
// servers, the metadata store and remote storage. Any thread. Format: docs/formats/cluster-id.md.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "async/deadline.h"

namespace strom::server {

// Codes of health issues.
namespace identity_issue {
inline constexpr std::string_view kPeer = "peer_mismatch";
inline constexpr std::string_view kRefusedServer = "server_refused";
inline constexpr std::string_view kMetadataStore = "metadata_store_mismatch";
inline constexpr std::string_view kRemoteStorage = "remote_storage_mismatch";
inline constexpr std::string_view kFenced = "cluster_fenced";
}  // namespace identity_issue

// A peer that is no longer contacted, or no longer calls, stops counting after this time.
inline constexpr async::Duration kPeerIssueLifetime = std::chrono::seconds(10);

class Identity {
 public:
  struct Issue {
    std::string_view code;
    std::string subject;  // a later issue with the same code and subject replaces this one
    std::string message;
    async::Instant expires = async::Instant::never();
  };

  // Called once at startup, before other threads use the object.
  void set_cluster_id(std::string id) { cluster_id_ = std::move(id); }
  const std::string& cluster_id() const { return cluster_id_; }

  // Until a gated feature is used, peers of releases that send no identity are accepted.
  void require_identified_peers() { requires_identified_peers_ = true; }
  bool requires_identified_peers() const { return requires_identified_peers_; }

  // Logs the issue unless it is already known.
  void report(Issue issue, async::Instant now);
  void resolve(std::string_view code, const std::string& subject);
  std::vector<Issue> issues(async::Instant now) const;

 private:
  std::string cluster_id_;
  std::atomic<bool> requires_identified_peers_ = false;
  mutable std::mutex mutex_;
  std::map<std::pair<std::string_view, std::string>, Issue> issues_;
};

}  // namespace strom::server

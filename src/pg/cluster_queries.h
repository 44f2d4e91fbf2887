// ClusterQueries: runs the queries of one session, by key if possible and else in a query worker. Lives on:
// the port's loop.
#pragma once

#include "auth/session.h"
#include "pg/port.h"
#include "pg/queries.h"

namespace strom::pg {

// Without a login, the members are empty.
serve::ClientIdentity client_identity(const std::optional<auth::Session>& user);

class ClusterQueries final : public Queries {
 public:
  // `user` is empty on a server without logins. `port` outlives the object.
  ClusterQueries(Port& port, std::optional<auth::Session> user, std::shared_ptr<rpc::Activity> activity)
      : port_(port), user_(std::move(user)), activity_(std::move(activity)) {}

  bool has_account() override;
  async::Task<Failure> describe(Statement& statement, const QueryCall& call) override;
  async::Task<void> start(Portal& portal, const QueryCall& call) override;
  async::Task<void> fetch(Portal& portal, const QueryCall& call) override;

 private:
  // cluster_queries.cc. These return false to leave the statement to a worker.
  async::Task<Result<bool>> describe_by_key(Statement& statement, const QueryCall& call);
  async::Task<Result<bool>> run_by_key(Portal& portal, const QueryCall& call);

  // cluster_queries_worker.cc
  async::Task<Failure> describe_in_worker(Statement& statement, const QueryCall& call);
  // Without a portal, the worker only describes the statement.
  async::Task<Failure> submit(const Statement& statement, const Portal* portal, const QueryCall& call,
                              std::optional<serve::WorkerQuery>& query);

  Port& port_;
  const std::optional<auth::Session> user_;
  const std::shared_ptr<rpc::Activity> activity_;
  uint64_t checked_generation_ = 0;  // of the users, when the account was last found
};

// For an error of a query by key or of the workers.
pgwire::Diagnostic query_failure(const Error& error, const QueryCall& call);

}  // namespace strom::pg

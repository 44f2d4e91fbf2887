# ./dev image builds this file from the repository's root, and tags the image with the version and the commit.
FROM debian:12-slim AS build
# Debian's Go is too old for strom-etcd.
COPY --from=golang:1.26-bookworm /usr/local/go /usr/local/go
ENV PATH=/usr/local/go/bin:$PATH
WORKDIR /src
COPY . .
ARG STROM_COMMIT
RUN ./dev package && test -x build/strom-etcd/strom-etcd

FROM debian:12-slim
# The user has a fixed ID, which volumes and the Helm chart rely on. Debian's versions are not pinned: its mirrors drop old ones.
# The volumes get mode 755, so that a client's container can open remote storage as another user.
# hadolint ignore=DL3008
RUN --mount=type=bind,from=build,source=/src/build/packages,target=/packages \
    groupadd --system --gid 9123 strom \
    && useradd --system --uid 9123 --gid strom --home-dir /var/lib/strom --shell /usr/sbin/nologin strom \
    && apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates curl /packages/*.deb \
    && rm -rf /var/lib/apt/lists/* \
    && install --directory --mode 755 --owner strom --group strom /var/lib/strom /var/lib/strom-remote
COPY deploy/server.yaml /etc/strom/server.yaml

# The user's home is the data volume, and Kubernetes mounts the root file system read-only.
ENV STROM_LAKE_CACHE_DIR=/tmp
USER 9123:9123
WORKDIR /var/lib/strom
VOLUME /var/lib/strom
EXPOSE 5433 9092 9123 9249
# The port has TLS on a secured server. The probe sends no credentials, so it need not verify the certificate.
HEALTHCHECK --interval=10s --start-period=2m \
    CMD ["sh", "-c", "curl --fail --silent http://localhost:9249/ready || curl --fail --silent --insecure https://localhost:9249/ready"]
ENTRYPOINT ["strom"]
CMD ["server", "--config", "/etc/strom/server.yaml"]

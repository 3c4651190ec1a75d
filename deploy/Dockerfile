# From the root of the repository: docker build -f deploy/Dockerfile -t ouro:0.9.0 .
#
# To compile nothing, give a directory with a finished Debian package as the context, and name the file:
#   docker build -f deploy/Dockerfile -t ouro:0.9.0 --build-arg PACKAGE=ouro_0.9.0_amd64.deb build/packages
FROM debian:12-slim AS build
ARG PACKAGE=""
# The scripts get GCC and Python from conda-forge, because Debian's are too old.
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
WORKDIR /src
COPY . .
RUN if [ -n "$PACKAGE" ]; then install -D -m 644 "$PACKAGE" /packages/ouro_finished.deb; \
    else scripts/package --output /packages; fi

FROM debian:12-slim
# The user has a fixed id, which Kubernetes needs for runAsNonRoot and fsGroup. A new Docker volume
# takes the owner of the directory that it is mounted on, so the mount points are created here.
RUN --mount=from=build,source=/packages,target=/packages \
    groupadd --gid 10001 ouro \
    && useradd --uid 10001 --gid ouro --home-dir /var/lib/ouro --no-create-home --shell /usr/sbin/nologin ouro \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates /packages/ouro_*.deb \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -o ouro -g ouro -m 700 /etc/ouro/security
USER 10001:10001
WORKDIR /var/lib/ouro
ENV OURO_DATA_DIR=/var/lib/ouro
EXPOSE 7070 7170
# Without further options, the node listens on the container's loopback address only.
ENTRYPOINT ["ouro"]
CMD ["serve"]

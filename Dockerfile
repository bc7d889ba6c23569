# The Berth image contains the server, the agent and the CLI. It builds on any Debian-based image with Node 24.
# Set BASE_IMAGE to a local image on machines without registry access.
ARG BASE_IMAGE=node:24-bookworm-slim

FROM ${BASE_IMAGE} AS dashboard
WORKDIR /opt/berth
COPY package.json package-lock.json tsconfig.json ./
COPY packages packages
RUN npm ci --workspace packages/dashboard --ignore-scripts --no-audit --no-fund && node packages/dashboard/src/build-page.ts

FROM ${BASE_IMAGE}
RUN command -v nft >/dev/null && command -v ip >/dev/null && command -v conntrack >/dev/null && command -v iptables >/dev/null && command -v nsenter >/dev/null && command -v flock >/dev/null && command -v haproxy >/dev/null \
  || (apt-get update && apt-get install -y --no-install-recommends nftables iproute2 conntrack iptables util-linux haproxy restic openssh-client ca-certificates && rm -rf /var/lib/apt/lists/*)
WORKDIR /opt/berth
COPY package.json package-lock.json ./
COPY packages packages
RUN npm ci --omit=dev --omit=optional --no-audit --no-fund
COPY --from=dashboard /opt/berth/packages/dashboard/lib packages/dashboard/lib
COPY berth LICENSE ./
# Loading the sources once fills the compile cache for every container of this image.
RUN ln -s /opt/berth/berth /usr/local/bin/berth && berth server --help >/dev/null && berth agent --help >/dev/null
# The commit for "berth version". "berth upgrade" skips containers, because they are replaced with a new image.
ARG BERTH_COMMIT=unknown
ENV BERTH_COMMIT=${BERTH_COMMIT} BERTH_IN_CONTAINER=1
ENTRYPOINT ["/usr/local/bin/berth"]

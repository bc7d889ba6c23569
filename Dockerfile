# The Berth image contains the server, the agent and the CLI. It builds on any Debian-based image with Node 26.
# Set BASE_IMAGE to a local image on machines without registry access.
ARG BASE_IMAGE=node:26-bookworm-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /opt/berth
COPY package.json package-lock.json tsconfig.json berth LICENSE CHANGELOG.md GLOSSARY.md ./
COPY docs docs
COPY packages packages
COPY scripts scripts
# The optional dependencies of the command are Node.js, which the base image has. The dashboard's Vite brings rolldown.
RUN npm pkg delete optionalDependencies --workspace packages/cli \
  && npm ci --workspace packages/cli --workspace packages/dashboard --ignore-scripts --no-audit --no-fund \
  && node scripts/build.mjs --image /opt/built && rm -rf node_modules /root/.npm

FROM ${BASE_IMAGE}
RUN command -v nft >/dev/null && command -v ip >/dev/null && command -v conntrack >/dev/null && command -v iptables >/dev/null && command -v nsenter >/dev/null && command -v flock >/dev/null && command -v haproxy >/dev/null \
  || (apt-get update && apt-get install -y --no-install-recommends nftables iproute2 conntrack iptables util-linux haproxy restic openssh-client ca-certificates && rm -rf /var/lib/apt/lists/*)
WORKDIR /opt/berth
COPY --from=build /opt/built ./
# Loading the bundle once fills the compile cache for every container of this image.
RUN ln -s /opt/berth/berth /usr/local/bin/berth && berth server --help >/dev/null && berth agent --help >/dev/null
# The commit for "berth version". "berth upgrade" skips containers, because they are replaced with a new image.
ARG BERTH_COMMIT=unknown
ENV BERTH_COMMIT=${BERTH_COMMIT} BERTH_IN_CONTAINER=1
ENTRYPOINT ["/usr/local/bin/berth"]

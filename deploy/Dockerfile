# check=skip=RedundantTargetPlatform
# Kvorum as a container image, for amd64 and arm64. In the repository's root:
#   docker build -f deploy/Dockerfile -t kvorum .
#   docker buildx build -f deploy/Dockerfile --platform linux/amd64,linux/arm64 -t REGISTRY/kvorum --push .
ARG NODE=docker.io/library/node:26-bookworm-slim
ARG BASE=docker.io/library/debian:bookworm-slim

# The program is one file of JavaScript, the same for all processors. So it is built once, on the processor of this machine. Every stage names its platform,
# since Podman 4 otherwise takes that of the stage before, and puts this machine's Node.js into the image for another one.
FROM --platform=$BUILDPLATFORM ${NODE} AS build
WORKDIR /src
COPY . .
RUN npm ci && npm run bundle
RUN mkdir -p /out/usr/lib/kvorum /out/usr/local/bin /own/data \
  && install -m 0755 packages/server/dist/kvorum.mjs deploy/pre-stop.mjs /out/usr/lib/kvorum/ \
  && ln -s ../../lib/kvorum/kvorum.mjs /out/usr/local/bin/kvorum

FROM --platform=$TARGETPLATFORM ${NODE} AS node

# Without npm, which the image of Node.js contains. Nothing runs here, so another processor needs no emulator.
FROM --platform=$TARGETPLATFORM ${BASE}
COPY --from=node /usr/local/bin/node /usr/local/bin/
# The one library of Node.js that the base lacks. Its folder is named after the processor, and the loader also searches /usr/lib.
COPY --from=node /usr/lib/*-linux-gnu/libatomic.so.1* /usr/lib/
COPY --from=build /out/ /
COPY --from=build --chown=10001:10001 /own/ /
USER 10001:10001
ENV NODE_ENV=production \
  KVORUM_DATA=/data/kvorum \
  KVORUM_HTTP=0.0.0.0:7400 \
  KVORUM_LISTEN=0.0.0.0:7401
VOLUME ["/data"]
EXPOSE 7400 7401 7402
# After an upgrade or a restore, a node is ready when it has built its order of keys. The first success ends the start period.
HEALTHCHECK --interval=10s --timeout=5s --start-period=6h --retries=3 CMD ["kvorum", "health"]
# The node itself is process 1. It stops cleanly on SIGTERM, and leaves no zombies.
ENTRYPOINT ["kvorum"]
CMD ["start"]

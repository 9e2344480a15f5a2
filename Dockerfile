# The image has no shell and no package manager: it is the one folder that scripts/package lays out (docs/start/install.md).
FROM docker.io/library/rust:1.95.0-bookworm AS build
WORKDIR /src
COPY . .
# For sources without their repository.
ARG ONCESINK_COMMIT
# The published packages use the profile dist, which optimizes the whole program and takes much longer to build.
ARG PROFILE=release
RUN scripts/package --profile "$PROFILE"

# The archive and the wheel, without Rust on the host: docker build --build-arg PROFILE=dist --target packages --output target/packages .
FROM scratch AS packages
COPY --from=build /src/target/packages/oncesink-* /src/target/packages/SHA256SUMS /

FROM scratch
COPY --from=build /src/target/packages/root/ /
LABEL org.opencontainers.image.source="https://github.com/oncesink/oncesink"
USER 65532:65532
WORKDIR /data
EXPOSE 9719
ENTRYPOINT ["/usr/local/bin/oncesink"]
CMD ["run"]

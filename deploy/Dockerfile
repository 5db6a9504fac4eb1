# The images of compose.yaml. The build context is the root of the repository:
#
#   docker build -f deploy/Dockerfile -t packhouse .
#
# The default target contains the Packhouse programs, and the target "database" contains PostgreSQL.
# Use only instructions that the classic builder supports as well as BuildKit.

# Debian 12 or 13. The base image also determines the major version of PostgreSQL.
ARG BASE_IMAGE=debian:13
# The build stage installs GCC and CMake from conda-forge with this image's micromamba.
ARG MICROMAMBA_IMAGE=mambaorg/micromamba:2

FROM $MICROMAMBA_IMAGE AS micromamba

# Normalizes line endings and file modes, which depend on the system that made the checkout. The other stages copy
# only the files that they need from this one, so that unrelated changes do not invalidate their layers.
FROM $BASE_IMAGE AS source
COPY . /src/
WORKDIR /src
RUN find . -type f ! -name '*.png' -exec sed -i 's/\r$//' {} + && chmod -R 755 . \
	&& mkdir /lists && root=/src bash -ec '. deploy/host/lib/packages.sh; \
		{ list_packages build; echo ca-certificates; } >/lists/build; \
		list_packages run | grep -E "^(postgresql|age$)" >/lists/database; \
		list_packages run command | grep -v ^postgresql >/lists/packhouse'

FROM $BASE_IMAGE AS base
COPY --from=source /src/deploy/host/lib/install-quietly /src/deploy/host/lib/packages.sh /usr/local/lib/packhouse/deploy/host/lib/
# A new volume inherits the owner of its mount point.
RUN groupadd --gid 65532 packhouse && useradd --no-log-init --uid 65532 --gid 65532 --home-dir /data packhouse \
	&& install -d -o packhouse -g packhouse /data

FROM base AS database
COPY --from=source /lists/database /tmp/packages
RUN xargs -a /tmp/packages /usr/local/lib/packhouse/deploy/host/lib/install-quietly \
	&& apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/packages \
	&& ln -s /usr/lib/postgresql/*/bin/* /usr/local/bin/
COPY --from=source /src/deploy/chart/database-start.sh /src/deploy/chart/backup.sh /usr/lib/packhouse/deploy/chart/
COPY --from=source /src/deploy/chart/sql /usr/lib/packhouse/deploy/chart/sql
COPY --from=source /src/deploy/host/lib/common.sh /usr/lib/packhouse/deploy/host/lib/
COPY --from=source /src/deploy/compose/database /usr/local/bin/
USER 65532:65532
STOPSIGNAL SIGINT
CMD ["database", "start"]

FROM base AS build
COPY --from=source /lists/build /tmp/packages
RUN xargs -a /tmp/packages /usr/local/lib/packhouse/deploy/host/lib/install-quietly
WORKDIR /src
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY --from=source /src/deploy/host/lib/common.sh /src/deploy/host/lib/toolchain.sh deploy/host/lib/
RUN root=/src program=Dockerfile bash -c '. deploy/host/lib/common.sh; . deploy/host/lib/toolchain.sh; require_toolchain'
ENV PATH=/src/build/toolchain/path:$PATH
COPY --from=source /src/CMakeLists.txt ./
COPY --from=source /src/deploy/CMakeLists.txt deploy/
COPY --from=source /src/deploy/packaging/cmake deploy/packaging/cmake/
COPY --from=source /src/deploy/client deploy/client/
COPY --from=source /src/deploy/scanner deploy/scanner/
COPY --from=source /src/deploy/packaging/reference deploy/packaging/reference/
COPY --from=source /src/deploy/docs deploy/docs/
COPY --from=source /src/deploy/host/command/complete.bash /src/deploy/host/command/_packhouse deploy/host/command/
COPY --from=source /src/proto proto/
COPY --from=source /src/storage storage/
COPY --from=source /src/metadb metadb/
COPY --from=source /src/gateway gateway/
RUN cmake -B build -G Ninja -DCMAKE_BUILD_TYPE=Release -DPACKHOUSE_TESTS=OFF && cmake --build build
COPY --from=source /src/deploy deploy/
# /libraries lists the packages of the shared libraries that the programs are linked with.
RUN DESTDIR=/out cmake --install build --prefix /usr --strip \
	&& ldd /out/usr/bin/packhouse-* | sed -nE 's/.*=> .*\/([^/ ]+) .*/\1/p' \
	| bash -c '. deploy/host/lib/packages.sh; packages_of_libraries' >/libraries

FROM base AS packhouse
COPY --from=source /lists/packhouse /tmp/packages
COPY --from=build /libraries /tmp/libraries
RUN cat /tmp/packages /tmp/libraries | xargs /usr/local/lib/packhouse/deploy/host/lib/install-quietly \
	&& apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/packages /tmp/libraries \
	&& for volume in database keeper gateway storage-1 storage-2 storage-3; do \
		install -d -o packhouse -g packhouse /volumes/$volume; done \
	&& install -d -o packhouse -g packhouse /token
COPY --from=build /out/usr/bin /usr/bin/
COPY --from=build /out/usr/lib/packhouse /usr/lib/packhouse/
COPY --from=source /src/LICENSE /usr/share/doc/packhouse/
COPY --from=source /src/deploy/compose/start /src/deploy/compose/volumes /usr/local/bin/
RUN ln -sf packhouse-client /usr/bin/packhouse
USER 65532:65532
WORKDIR /data
CMD ["packhouse-gateway", "--help"]

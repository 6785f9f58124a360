# Unpack the release package for the image's architecture, and run this in its directory: docker build -t contrail .
# With --target with-engine, the image includes the trail engine's library (560 MB), so a new container downloads nothing.
FROM debian:12-slim AS base
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
RUN groupadd --gid 10001 contrail && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /var/lib/contrail contrail && install -d -o contrail /var/lib/contrail
COPY contrail /usr/local/bin/
RUN contrail --version
# The image's defaults are in a file, because flags would take precedence over environment variables.
# The first start writes the secret of the user admin to /var/lib/contrail/admin.secret.
RUN printf 'dir: /var/lib/contrail\nconsole.listen: 0.0.0.0:8080\naccess.mode: enforce\n' > /etc/contrail-image.yaml
# The user is numeric because Kubernetes' runAsNonRoot cannot verify a user name.
USER 10001:10001
# Cache the trail engine's library on the data volume, so that it is downloaded only once.
ENV CONTRAIL_CACHE=/var/lib/contrail/cache
VOLUME /var/lib/contrail
EXPOSE 9876 10911 8081 8080
ENTRYPOINT ["contrail", "serve"]
CMD ["--config", "/etc/contrail-image.yaml"]

FROM base AS with-engine
# The library is outside the volume, which would hide it or copy it for each container.
ENV CONTRAIL_CACHE=/opt/contrail
ARG npm_config_registry
USER 0
RUN contrail engine fetch
USER 10001:10001

# The last stage is the default.
FROM base

# A single node that listens on every interface. docs/containers.md describes its variables and volumes.
FROM node:22-bookworm-slim AS build
WORKDIR /odradek
COPY . .
RUN npm ci --ignore-scripts
RUN npm run build:binary && mv build/odradek-linux-* build/odradek

# The image holds one executable and no Node. The executable needs glibc and a writable /tmp.
FROM debian:bookworm-slim
# Loaded only for Kerberos.
RUN apt-get update && apt-get install -y --no-install-recommends libgssapi-krb5-2 && rm -rf /var/lib/apt/lists/*
COPY --from=build /odradek/build/odradek /usr/local/bin/odradek
WORKDIR /odradek
COPY config config
COPY conf conf
# Owned by the broker's user, so that `docker run --user 1000` works with a new volume too.
RUN install -d -o 1000 -g 1000 /data
VOLUME /data
# There is no USER instruction because existing volumes belong to root. The broker changes the owner of its log
# directories to ODRADEK_USER and drops its privileges before it opens a log or a port.
ENV ODRADEK_USER=1000:1000
# The broker rewrites this file every 2 seconds while it is ready, whatever its listeners and their security are.
ENV ODRADEK_HEALTH_FILE=/dev/shm/odradek-health
HEALTHCHECK --interval=5s --timeout=5s --start-period=5m \
  CMD test -n "$(find "$ODRADEK_HEALTH_FILE" -newermt '10 seconds ago')"
EXPOSE 9092
STOPSIGNAL SIGTERM
# The overrides are defaults: the variables replace them.
CMD ["odradek", "start", \
     "--override", "log.dirs=/data", \
     "--override", "listeners=PLAINTEXT://:9092,CONTROLLER://localhost:9093", \
     "--override", "advertised.listeners=PLAINTEXT://localhost:9092", \
     "--environment"]

#!/bin/sh
# Everything that the chart runs in a container: `sh pod.sh ACTION`.
set -eu

IN_SYNC=/tmp/in-sync

# The image's sh is bash, whose arithmetic would run a command that it finds in one of these.
case ${WAIT_SECONDS:-}${CHECK_SECONDS:-}${FIRST_NODE_PORT:-}${KAFKA_NODE_ID:-} in *[!0-9]*)
  echo "WAIT_SECONDS, CHECK_SECONDS, FIRST_NODE_PORT and KAFKA_NODE_ID must be numbers." >&2 && exit 2 ;;
esac

# Prints the sasl.jaas.config of a user and a password.
print_login() {
  # Escaped for JAAS, and then for the properties file.
  password=$(printf %s "$2" | sed 's/[\\"]/\\&/g; s/\\/\\\\/g')
  printf 'sasl.jaas.config=%s required username="%s" password="%s";\n' \
    org.apache.kafka.common.security.plain.PlainLoginModule "$1" "$password"
}

# Kafka takes a key and its certificate in one file. It is replaced in one step, and only when the Secret has changed.
write_key_store() {
  if [ ! -e /etc/odradek/tls/tls.key ]; then return; fi
  (umask 077 && { cat /etc/odradek/tls/tls.key && echo && cat /etc/odradek/tls/tls.crt; } >/tmp/keystore.$$) || return
  if cmp -s /tmp/keystore.$$ /tmp/keystore.pem; then rm /tmp/keystore.$$; else mv /tmp/keystore.$$ /tmp/keystore.pem; fi
}

# Passes renewed certificates on for as long as this process runs, also after an exec. The process watches the file.
follow_key_store() {
  if [ ! -e /etc/odradek/tls/tls.key ]; then return; fi
  while sleep 5 && kill -0 $$ 2>/dev/null; do
    write_key_store || echo "Failed to copy the TLS certificate; the old one stays in use. Retrying in 5 s." >&2
  done >/dev/null &
}

# Writes the file that ODRADEK_COMMAND_CONFIG names. The commands connect as a broker does.
write_client_file() {
  write_key_store
  (
    umask 077
    {
      cat /etc/odradek/chart/client.properties
      if [ -n "${KAFKA_INTER_BROKER_PASSWORD:-}" ]; then
        print_login "$KAFKA_INTER_BROKER_USER" "$KAFKA_INTER_BROKER_PASSWORD"
      fi
    } >"$ODRADEK_COMMAND_CONFIG"
  )
}

# That of Connect's REST API, escaped for a properties file.
rest_password() {
  printf %s "$REST_PASSWORD" | sed 's/[\\ ]/\\&/g'
}

# The worker's own secrets go through files, not through config providers, which its connectors can use too.
start_connect() {
  umask 077
  printf 'admin=%s\n' "$(rest_password)" >/tmp/rest-users
  write_key_store
  follow_key_store
  {
    cat /etc/odradek/chart/connect.properties
    echo "rest.advertised.host.name=$POD_NAME"
    if [ -n "${SASL_USER:-}" ]; then
      for prefix in '' producer. consumer.; do printf %s "$prefix" && print_login "$SASL_USER" "$SASL_PASSWORD"; done
    fi
  } >/tmp/connect.properties
  unset REST_PASSWORD SASL_PASSWORD
  exec odradek connect-distributed /tmp/connect.properties
}

start() {
  follow_key_store
  rm -f "$IN_SYNC" "$ODRADEK_HEALTH_FILE" # /tmp outlives a container
  write_client_file
  host=$POD_NAME.$PEER_DOMAIN
  roles='' listeners='' advertised=''
  if [ "$COMPONENT" = broker ]; then
    roles=broker
    listeners=CLIENT://:9092,INTERNAL://:9094
    advertised=CLIENT://$host:9092,INTERNAL://$host:9094
    if [ -n "${EXTERNAL_HOST:-}" ]; then
      external=$(printf %s "$EXTERNAL_HOST" | sed "s/{id}/$KAFKA_NODE_ID/g; s/.*:.*/[&]/")
      listeners=$listeners,EXTERNAL://:9095
      advertised=$advertised,EXTERNAL://$external:${EXTERNAL_PORT:-$((FIRST_NODE_PORT + KAFKA_NODE_ID))}
    fi
    if [ -e /tmp/rack ]; then export KAFKA_BROKER_RACK="$(cat /tmp/rack)"; fi
    if [ -n "${REST_PASSWORD:-}" ]; then export KAFKA_ODRADEK_CONNECT_USER_INFO="admin:$(rest_password)"; fi
  fi
  if [ "$COMPONENT" = controller ] || [ "$KAFKA_NODE_ID" -lt "$COMBINED_NODES" ]; then
    roles=${roles:+$roles,}controller
    listeners=${listeners:+$listeners,}CONTROLLER://:9093
    advertised=${advertised:+$advertised,}CONTROLLER://$host:9093
  fi
  export KAFKA_PROCESS_ROLES="$roles" KAFKA_LISTENERS="$listeners" KAFKA_ADVERTISED_LISTENERS="$advertised"
  exec odradek start --environment
}

# The node touches the file every two seconds.
responded_within() {
  [ -n "$(find "$ODRADEK_HEALTH_FILE" -newermt "$1 seconds ago" 2>/dev/null)" ]
}

# A broker that has started is ready once it has rejoined the ISR of every partition that has a leader. Rolling updates
# and the disruption budget wait for that, without a time limit.
ready() {
  responded_within 10
  if [ "$COMPONENT" = controller ] || [ -e "$IN_SYNC" ]; then return; fi
  partitions=$(odradek topics --describe --under-replicated-partitions)
  id="([0-9]+,)*$KAFKA_NODE_ID\\b"
  behind=$(printf '%s\n' "$partitions" | grep -E "Leader: [0-9]+\\s+Replicas: $id" | grep -cvE "Isr: $id" || true)
  if [ "$behind" -gt 0 ]; then
    echo "Broker $KAFKA_NODE_ID is catching up on $behind partitions."
    exit 1
  fi
  touch "$IN_SYNC"
}

# DNS works, and the cluster's Service is gone. getent reports a failed lookup like a missing name, and DNS pods are
# evicted in a node drain too, so one result is not enough.
is_uninstalled() {
  for pause in 0 1 1; do
    sleep "$pause"
    if getent hosts "$PEER_DOMAIN" >/dev/null; then return 1; fi
    getent hosts "kubernetes.default.svc.$CLUSTER_DOMAIN" >/dev/null || return 1
  done
}

# Kubernetes discards the output of a preStop hook, so the reasons go to the container's log.
before_stop() {
  deadline=$(($(date +%s) + WAIT_SECONDS))
  # A node that is not running has nothing to protect, and its replacement may be the fix.
  while responded_within 60 && ! is_uninstalled; do
    if reason=$(odradek brokers safe-to-stop "$KAFKA_NODE_ID" 2>&1); then return; fi
    if [ "$(date +%s)" -ge "$deadline" ]; then
      echo "Stopping after $WAIT_SECONDS s, although it is not safe: $reason" >>/proc/1/fd/1 || true
      return
    fi
    echo "Waiting until it is safe to stop: $reason" >>/proc/1/fd/1 || true
    sleep 3
  done
}

# Sets $kept and $surplus to the ids of the registered brokers below and from BROKER_REPLICAS.
list_brokers() {
  endpoints=$(odradek cluster list-endpoints --include-fenced-brokers) || return
  kept='' surplus=''
  for id in $(printf '%s\n' "$endpoints" | grep -oE '^[0-9]+'); do
    if [ "$id" -lt "$BROKER_REPLICAS" ]; then kept="$kept $id"; else surplus="$surplus $id"; fi
  done
}

# Deletes the SCRAM credentials of the users that the installed values have, and PASSWORD_USERS lacks.
end_passwords() {
  # A rollback can run the job of a chart that does not set it.
  if [ -z "${PASSWORD_USERS+set}" ]; then return; fi
  set -f
  for user in $(cat /etc/odradek/chart/users); do
    case " $PASSWORD_USERS " in *" $user "*) continue ;; esac
    write_client_file
    described=$(odradek configs --describe --entity-type users --entity-name "$user")
    for mechanism in SCRAM-SHA-256 SCRAM-SHA-512; do
      case $described in *"$mechanism="*)
        odradek configs --alter --delete-config "$mechanism" --entity-type users --entity-name "$user" ;;
      esac
    done
  done
}

before_upgrade() {
  end_passwords
  # An upgrade that removes nothing and checks nothing must work while the cluster is down, because it may be the fix.
  if [ -z "${CHECK_SECONDS:-}" ] && [ "$(cat /etc/odradek/chart/broker-replicas)" -le "$BROKER_REPLICAS" ]; then return; fi
  write_client_file
  list_brokers
  # shellcheck disable=SC2086
  if [ -n "$surplus" ]; then odradek brokers drain $surplus --wait; fi
  if [ -z "${CHECK_SECONDS:-}" ]; then return; fi
  deadline=$(($(date +%s) + CHECK_SECONDS))
  for id in $kept $CONTROLLER_IDS; do
    until odradek brokers safe-to-stop "$id"; do
      if [ "$(date +%s)" -ge "$deadline" ]; then
        echo "The upgrade is refused. To upgrade anyway, set safeToStop.beforeUpgrade=false." >&2
        exit 1
      fi
      sleep 3
    done
  done
}

# A cluster that was down may need long to start, which does not make the upgrade a failure.
after_upgrade() {
  write_client_file
  deadline=$(($(date +%s) + 60))
  until list_brokers; do
    if [ "$(date +%s)" -ge "$deadline" ]; then
      echo "No broker responds. If this upgrade has removed brokers, unregister them with odradek brokers remove."
      return
    fi
    sleep 3
  done
  # shellcheck disable=SC2086
  if [ -n "$surplus" ]; then odradek brokers remove $surplus --wait; fi
}

# The client properties for the schema registry and for Connect.
print_http_settings() {
  sed -n 's/^ssl\./schema.registry.ssl./p' /etc/odradek/chart/client.properties
  if [ -n "${REGISTRY_USER:-}" ]; then
    position=$(printf %s "$KAFKA_CLIENT_USERS" | tr , '\n' | grep -nxF -- "$REGISTRY_USER" | cut -d: -f1)
    password=$(printf '%s\n' "$KAFKA_CLIENT_PASSWORDS" | tr ',; \t' '\n' | grep . | sed -n "${position}p" | sed 's/\\/&&/g')
    printf 'basic.auth.user.info=%s:%s\n' "$REGISTRY_USER" "$password"
  fi
  if [ -n "${REST_PASSWORD:-}" ]; then printf 'odradek.connect.user.info=admin:%s\n' "$(rest_password)"; fi
}

# Takes the arguments of `odradek apply`.
provision() {
  write_client_file
  print_http_settings >>"$ODRADEK_COMMAND_CONFIG"
  deadline=$(($(date +%s) + WAIT_SECONDS))
  # New topics are to be spread over all brokers. One that stays down does not hold the job up for good.
  until [ "$(odradek cluster list-endpoints 2>/dev/null | grep -cE '^[0-9]+')" -ge "$BROKER_REPLICAS" ]; do
    if [ "$(date +%s)" -ge "$deadline" ]; then break; fi
    echo "Waiting for $BROKER_REPLICAS brokers."
    sleep 3
  done
  # The Services may have no ready pod yet, and an upgrade restarts the brokers meanwhile.
  for pause in 5 10 15 20; do
    if odradek apply "$@"; then return; fi
    sleep "$pause"
  done
  odradek apply "$@"
}

# Takes the arguments of `odradek`.
start_backup() {
  write_client_file
  if [ -n "${BACKUP_SSE:-}" ]; then
    printf '\nodradek.remote.storage.sse=%s\nodradek.remote.storage.sse.kms.key.id=%s\n' \
      "$BACKUP_SSE" "$BACKUP_SSE_KMS_KEY_ID" >>"$ODRADEK_COMMAND_CONFIG"
  fi
  follow_key_store
  exec odradek "$@"
}

case $1 in
  start) start ;;
  connect) start_connect ;;
  alive) responded_within 60 ;;
  ready) ready ;;
  before-stop) before_stop ;;
  before-upgrade) before_upgrade ;;
  after-upgrade) after_upgrade ;;
  provision) shift && provision "$@" ;;
  backup) start_backup "$@" ;;
  *) echo "Unknown action $1" >&2 && exit 2 ;;
esac

# Sourced by each kafka-NAME.sh, which sets $script and $bin. Replaces the shell with Bun, as bin/locate.cjs would start
# it, so that a command does not wait for Node to start as well. Whatever is unusual is left to bin/odradek.mjs.

root=$(CDPATH='' cd -P -- "$bin/.." && pwd) || exit 1

# A server logs to logs/ beside the bin/ that links to its script, if that exists.
export ODRADEK_SCRIPT_PATH="$0"

# Sets $bun, if the package of exactly one platform is installed.
find_bun() {
  for modules in "$root/node_modules" "${root%/*}"; do
    set -- "$modules"/@odradek/bun-*
    [ "${modules##*/}" = node_modules ] && [ -d "$1" ] || continue
    bun=$1/bin/bun
    [ $# = 1 ] && [ -x "$bun" ]
    return
  done
  return 1
}

find_bun || exec node "$root/bin/odradek.mjs" "$script" "$@"

program=$root/dist/main.js
# CLIENT_COMMANDS of bin/locate.cjs.
case ${ODRADEK_IMAGE_SCRIPT-}$script in
  kafka-topics.sh | kafka-consumer-groups.sh | kafka-configs.sh | kafka-acls.sh | kafka-get-offsets.sh | \
    kafka-console-consumer.sh | kafka-console-producer.sh) program=$root/dist/client.js ;;
esac
[ -f "$program" ] && [ ! -f "$root/package-lock.json" ] || program=$root/src/main.ts

ODRADEK_HANGUP=ignore
if [ -t 0 ] || [ -t 1 ] || [ -t 2 ]; then ODRADEK_HANGUP=stop; fi
ODRADEK_WORKING_DIRECTORY=$(pwd -P)
: "${BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS:=1}"
export ODRADEK_HANGUP ODRADEK_WORKING_DIRECTORY BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS

# SERVER_WORDS of src/cli/kafka-scripts/script-aliases.ts. For any other spelling the program starts again with them.
if [ "$script" = kafka-server-start.sh ] && [ $# = 1 ] && [ -e "$1" ]; then
  script=no-java
  set -- kafka.Kafka "$@"
fi

# No --no-orphans: the parent is the user's shell, and a server started with nohup outlives it.
cd "$root" && exec "$bun" --no-install --no-env-file "$program" "$script" "$@"

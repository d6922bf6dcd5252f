#!/bin/sh
script=zookeeper-server-stop.sh
bin=$(dirname -- "$(readlink -f -- "$0")")
. "$bin/launch.sh"

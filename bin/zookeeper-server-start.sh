#!/bin/sh
script=zookeeper-server-start.sh
bin=$(dirname -- "$(readlink -f -- "$0")")
. "$bin/launch.sh"

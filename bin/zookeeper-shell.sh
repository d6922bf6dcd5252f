#!/bin/sh
script=zookeeper-shell.sh
bin=$(dirname -- "$(readlink -f -- "$0")")
. "$bin/launch.sh"

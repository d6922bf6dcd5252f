#!/bin/sh
script=zkServer.sh
bin=$(dirname -- "$(readlink -f -- "$0")")
. "$bin/launch.sh"

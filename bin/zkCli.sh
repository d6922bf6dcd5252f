#!/bin/sh
script=zkCli.sh
bin=$(dirname -- "$(readlink -f -- "$0")")
. "$bin/launch.sh"

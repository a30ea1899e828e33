#!/bin/sh
# Starts Coterie on the Node that comes with it. exec keeps the process id, for signals and for systemd.
launcher=$(command -p readlink -f -- "$0") || exit
root=${launcher%/bin/*}

# These variables are meant for the machine's own Node. Commands that Coterie runs for the user get them back.
[ -z "${NODE_OPTIONS+set}" ] || export ORIGINAL_NODE_OPTIONS="$NODE_OPTIONS"
[ -z "${NODE_PATH+set}" ] || export ORIGINAL_NODE_PATH="$NODE_PATH"
unset NODE_OPTIONS NODE_PATH

exec "$root/libexec/node" "$root/bin/coterie.cjs" "$@"

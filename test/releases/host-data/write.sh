#!/bin/sh
# Writes COMMIT/host-data.tgz. Usage: write.sh CHECKOUT COMMIT, with a checkout of that release and its dependencies.
set -eu
releases=$(cd "$(dirname "$0")/.." && pwd)
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
mkdir "$project/node_modules"
ln -s "$(cd "$1" && pwd)" "$project/node_modules/coterie"
cp "$releases/host-data/program.ts" "$project/program.mjs"
names='records rows staged one three rpc'
if [ "$2" != d0d8ec7 ]; then
  tar -xzf "$releases/d0d8ec7/host-data.tgz" -C "$project" host-data/one
  mv "$project/host-data/one" "$project/host-data/upgraded"
  names="$names crashed upgraded"
fi
for name in $names; do
  node --conditions=coterie-source "$project/program.mjs" "$name" "$project/host-data"
done
# The lock files of a crashed program would look like those of a live one on another machine.
tar -czf "$releases/$2/host-data.tgz" --owner=0 --group=0 -C "$project" \
  --exclude='lock*' --exclude='claim-*' --exclude=format-2 host-data

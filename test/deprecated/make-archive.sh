#!/bin/sh
# Makes 0.1.tgz: the examples and scenarios of version 0.1, changed only to import the package by name.
# usage: make-archive.sh CHECKOUT_OF_d0d8ec7
set -eu
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cp -R "$1/examples" "$1/scenarios" "$work"
find "$work/examples" -name '*.ts' -exec sed -E -i \
  -e "s#'(\.\./)+src/client/index\.ts'#'coterie'#" -e "s#'(\.\./)+src/([a-z]+)/index\.ts'#'coterie/\2'#" {} +
tar -czf "$(dirname "$0")/0.1.tgz" -C "$work" --sort=name --owner=0 --group=0 --mtime=@0 examples scenarios

# shellcheck shell=bash
# Moves the gossiped keys below a prefix to etcd. Stop the programs that use them, and run this file in the bash session
# of docs/locks.md:
#
#	source add-prefix.sh web/
#
# It changes nothing if the export fails, is empty, or has a key with a TTL or a lease. Until the import has succeeded,
# $file is the only copy of the keys. If a later step fails, continue from that step. Delete the file afterwards.

prefix=${1:?the prefix is missing}
restart_all() { for host in web-{1..5}; do configure $host && restart $host || return; done; }
grep '^etcd-prefixes = \[' cluster/hearsay.toml &&
  type configure restart > /dev/null &&
  file=$(mktemp keys.XXXXXX) &&
  hearsay kv export "$prefix" > $file &&
  jq -e 'length > 0 and all(.expires == null and .leased == null)' $file &&
  hearsay kv delete --recurse "$prefix" &&
  sed -i "s|^etcd-prefixes = \[|&\"$prefix\", |" cluster/hearsay.toml &&
  restart_all &&
  hearsay kv import @$file

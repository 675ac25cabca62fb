# shellcheck shell=bash
# Replaces the keys below a prefix in hearsay with those in Consul. Read "Move locks from Consul" in docs/locks.md first.
#
#	bash move-from-consul.sh service/
#
# Run it on a host that has both agents, with the prefix exactly as it appears in etcd-prefixes. Set CONSUL_HTTP_TOKEN
# to a token that may read the keys in Consul and write them in hearsay. The commands first test that the prefix is
# stored in etcd, by deleting a nonexistent key with check-and-set. They also stop if the export is empty.
#
# The script leaves two files in the current directory: moved.json.* has Consul's keys, and the file that ends in
# .replaced has the keys that they have replaced. If a key is longer than 512 bytes, import the first file with consul
# kv import at a hearsay agent. Delete both files afterwards, because they may contain secrets.

prefix=${1:?the prefix is missing}
umask 077
export HEARSAY_HTTP=127.0.0.1:9500
hearsay info --ready > /dev/null &&
  file=$(mktemp moved.json.XXXXXX) &&
  consul kv delete -http-addr=$HEARSAY_HTTP -cas -modify-index=1 "$prefix$file" > /dev/null &&
  consul kv export -http-addr=127.0.0.1:8500 "$prefix" > $file &&
  jq -e 'length > 0' $file &&
  consul kv export -http-addr=$HEARSAY_HTTP "$prefix" > $file.replaced &&
  hearsay kv delete --recurse "$prefix" &&
  hearsay kv import @$file

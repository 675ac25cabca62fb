# shellcheck shell=bash
# Replaces the keys below a prefix in Consul with those in hearsay. Read "Move them back" in docs/locks.md first.
#
#	bash move-to-consul.sh service/
#
# The token in CONSUL_HTTP_TOKEN must be valid in both systems. The commands import the keys twice, so that they stop
# before the deletion if Consul refuses a key, such as a key that contains //.
#
# The script leaves two files in the current directory: back.json.* has hearsay's keys, and the file that ends in
# .replaced has Consul's former keys. If an import fails, the keys are still in hearsay. Delete both files afterwards,
# because they may contain secrets.

prefix=${1:?the prefix is missing}
umask 077
file=$(mktemp back.json.XXXXXX) &&
  consul kv export -http-addr=127.0.0.1:9500 "$prefix" > $file &&
  jq -e 'length > 0' $file &&
  consul kv export -http-addr=127.0.0.1:8500 "$prefix" > $file.replaced &&
  consul kv import -http-addr=127.0.0.1:8500 @$file > /dev/null &&
  consul kv delete -http-addr=127.0.0.1:8500 -recurse "$prefix" &&
  consul kv import -http-addr=127.0.0.1:8500 @$file

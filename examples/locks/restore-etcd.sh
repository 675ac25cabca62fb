# shellcheck shell=bash
# Restores etcd/snapshot.db on the etcd of start-etcd.sh, and restarts the agents. Read "Backups" in docs/locks.md
# first, and run this file with source in the same bash session. With etcd 3.6 or later, replace etcdctl with etcdutl in
# the restore command.
#
# The snapshot also restores etcd's passwords, so run hearsay doctor afterwards. Destroy any restored sessions that have
# no TTL, because they keep their locks.

for host in web-{1..3}; do ssh root@$host systemctl stop etcd; done
for host in web-{1..3}; do
  send $host etcd /var/lib/etcd/snapshot.db < etcd/snapshot.db
  ssh root@$host "cd /var/lib/etcd && { [ ! -e locks ] || mv locks locks.$(date +%s); } &&
    etcdctl snapshot restore snapshot.db --data-dir locks --name $host \
      --initial-cluster $peers --initial-advertise-peer-urls https://$host:2380 &&
    chown -R etcd: locks && systemctl start --no-block etcd"
done
until etcdctl endpoint health --cluster; do sleep 1; done
for host in web-{1..5}; do restart $host; done

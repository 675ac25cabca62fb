# shellcheck shell=bash
# Starts etcd on web-1, web-2 and web-3. Run it with source, in the bash session of docs/production.md, and then
# continue with "Connect the agents" in docs/locks.md.
#
# Install etcd 3.5.13 or later on the three hosts first. The commands assume the packages etcd-server and etcd-client of
# Debian 13, because those of Debian 12 are too old. Install etcd-client, jq and OpenSSL 3 on your workstation. Open TCP
# port 2380 between the three hosts, and allow all agents and your workstation to reach their port 2379.
#
# None of these later changes needs a restart of the running agents:
#
#   - To add or rebuild a host: Run package HOST and credentials HOST before add HOST.
#   - To renew a certificate: Repeat its whole issue line. For the agents, then run credentials for each host. For
#     etcd's members, send both files to the three hosts.
#   - To change the agents' password: Write it to etcd/password, run credentials for each host, and then at once etcdctl
#     user passwd hearsay. In the opposite order, holders lose their locks.
#   - To replace a member of etcd that has lost its disk: Run etcdctl member remove and etcdctl member add at another
#     member. Configure the new member as above, with ETCD_INITIAL_CLUSTER_STATE=existing.

# Create a CA, and certificates for etcd's members, for the agents and for yourself. The certificates are valid for a
# year.
mkdir -m 700 etcd
newcert() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout etcd/$1.key -out etcd/$1.pem -subj "${@:2}"; }
issue()   { newcert "$@" -days 365 -CA etcd/ca.pem -CAkey etcd/ca.key -addext basicConstraints=CA:FALSE; }
newcert ca /CN=etcd-ca -days 3650
issue member /CN=etcd -addext extendedKeyUsage=serverAuth,clientAuth -addext subjectAltName=DNS:web-1,DNS:web-2,DNS:web-3
issue agent /O=hearsay -addext extendedKeyUsage=clientAuth
issue root /CN=root -addext extendedKeyUsage=clientAuth

# Configure and start the members.
send() { ssh root@$1 install -D -m 400 -o $2 /dev/stdin $3; }
peers=web-1=https://web-1:2380,web-2=https://web-2:2380,web-3=https://web-3:2380
for host in web-{1..3}; do
  for file in ca.pem member.pem member.key; do send $host etcd /etc/etcd/$file < etcd/$file; done
  send $host root /etc/default/etcd <<END
ETCD_NAME=$host
ETCD_DATA_DIR=/var/lib/etcd/locks
ETCD_AUTO_COMPACTION_RETENTION=1h
ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379
ETCD_ADVERTISE_CLIENT_URLS=https://$host:2379
ETCD_CERT_FILE=/etc/etcd/member.pem
ETCD_KEY_FILE=/etc/etcd/member.key
ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_CLIENT_CERT_AUTH=true
ETCD_INITIAL_CLUSTER=$peers
ETCD_LISTEN_PEER_URLS=https://0.0.0.0:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$host:2380
ETCD_PEER_CERT_FILE=/etc/etcd/member.pem
ETCD_PEER_KEY_FILE=/etc/etcd/member.key
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_PEER_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_ALLOWED_CN=etcd
END
  ssh root@$host systemctl restart --no-block etcd
done
export ETCDCTL_ENDPOINTS=https://web-1:2379 ETCDCTL_CACERT=etcd/ca.pem ETCDCTL_CERT=etcd/root.pem ETCDCTL_KEY=etcd/root.key
until etcdctl endpoint health --cluster; do sleep 1; done

# Create a user for the agents, and turn on authentication. The agents keep all their data below hearsay/ in etcd, so
# the user needs no other permission.
openssl rand -hex 24 > etcd/password
etcdctl user add hearsay --interactive=false < etcd/password
etcdctl role add hearsay
etcdctl role grant-permission hearsay --prefix readwrite hearsay/
etcdctl user grant-role hearsay hearsay
etcdctl user add root --no-password
etcdctl user grant-role root root
etcdctl auth enable

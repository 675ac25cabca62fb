//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	controlAddr = "172.30.0.100" // of the API server, DNS, and the user's command
	serverURL   = "https://" + controlAddr + ":6443"
	serviceNet  = "172.29.0.0/16"
	podNet      = "172.31.0.0/16"
	volumes     = 24
)

const kubeconfig = `current-context: lab
contexts: [{name: lab, context: {cluster: lab, user: admin}}]
clusters: [{name: lab, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]
`

// corefile caches for 30 s, as many clusters do. No name exists outside the cluster.
const corefile = `cluster.local:53 {
	cache 30
	kubernetes cluster.local {
		ttl 30
		kubeconfig kubeconfig lab
	}
}
.:53 {
	template IN ANY . {
		rcode NXDOMAIN
	}
}
`

// volume can be mounted on any node, like a network disk.
const volume = `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk%d}
spec:
  local: {path: %q}
  accessModes: [ReadWriteOnce]
  capacity: {storage: 10Gi}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]
`

// runControl starts the cluster, and runs the user's command.
func (l lab) runControl(ctx context.Context, command []string) error {
	began := time.Now()
	for _, step := range []func(context.Context) error{l.startNetwork, l.startServer, l.startControllers, l.startNodes, l.addVolumes, l.awaitNodes} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintf(os.Stderr, "kubelab: the cluster is up after %.0f s; its logs are in %s\n", time.Since(began).Seconds(), l.path("log"))
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}

func (l lab) startNetwork(ctx context.Context) error {
	if err := boot(ctx, "control"); err != nil {
		return err
	}
	// A bridge without an address of its own takes another one with each new port.
	err := ip(ctx, "link add switch address 02:00:00:00:01:00 up type bridge", "address add "+controlAddr+"/24 dev switch", "route add "+serviceNet+" via "+node(1).addr())
	if err != nil {
		return err
	}
	if err := write("/proc/sys/net/bridge/bridge-nf-call-iptables", "0"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return write(l.path("resolv.conf"), "nameserver %s\n", controlAddr)
}

func (l lab) startServer(ctx context.Context) error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	token, certificate := rand.Text(), l.path("apiserver.crt") // which the server makes
	err = errors.Join(
		write(l.path("accounts.key"), "%s", pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
		write(l.path("users.csv"), "%s,admin,admin,system:masters\n", token),
		write(l.path("kubeconfig"), kubeconfig, serverURL, certificate, token),
		l.daemon("etcd", "--data-dir=/run/etcd"),
		l.daemon("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--advertise-address="+controlAddr, "--cert-dir=.",
			"--token-auth-file=users.csv", "--service-cluster-ip-range="+serviceNet, "--kubelet-preferred-address-types=InternalIP",
			"--service-account-issuer="+serverURL, "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
			"--feature-gates=PodTopologyLabelsAdmission=true"),
	)
	if err != nil {
		return err
	}
	return await(ctx, "curl", "--fail", "--max-time", "30", "--cacert", certificate, "--oauth2-bearer", token, serverURL+"/readyz")
}

func (l lab) startControllers(context.Context) error {
	common := []string{"--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"}
	return errors.Join(
		l.daemon("kube-scheduler", common...),
		l.daemon("kube-controller-manager", append(common, "--root-ca-file=apiserver.crt", "--flex-volume-plugin-dir=/run/flex", "--node-monitor-grace-period=5m")...),
		write(l.path("Corefile"), corefile),
		l.daemon("coredns"),
	)
}

func (l lab) addVolumes(ctx context.Context) error {
	var all strings.Builder
	for i := range volumes {
		dir := fmt.Sprint("volumes/", i)
		if err := l.mkdirs(dir); err != nil {
			return err
		}
		fmt.Fprintf(&all, volume, i, l.path(dir))
	}
	if err := write(l.path("volumes.yaml"), "%s", &all); err != nil {
		return err
	}
	return run(ctx, "kubectl", "create", "--validate=false", "--filename", l.path("volumes.yaml"))
}

func (l lab) startNodes(ctx context.Context) (err error) {
	for i := range l.nodes {
		err = errors.Join(err, l.startNode(ctx, node(i+1)))
	}
	return err
}

func (l lab) awaitNodes(ctx context.Context) error {
	timeout := fmt.Sprint("--timeout=", patience)
	for i := range l.nodes {
		if err := run(ctx, "kubectl", "wait", timeout, "--for=create", "node", node(i+1).name()); err != nil {
			return err
		}
	}
	if err := run(ctx, "kubectl", "wait", timeout, "--for=condition=Ready", "nodes", "--all"); err != nil {
		return err
	}
	// Until a controller has removed the taints of new nodes, a DaemonSet is complete without any pod.
	return await(ctx, "sh", "-ec", `taints=$(kubectl get nodes -o 'jsonpath={..taints}'); test -z "$taints"; kubectl get serviceaccount default`)
}

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// node is the number of a node, from 1.
type node int

func (n node) name() string { return fmt.Sprintf("node%d", n) }
func (n node) addr() string { return fmt.Sprintf("172.30.0.%d", n) }
func (n node) pods() string { return fmt.Sprintf("172.31.%d.0/24", n) }

const networkConfig = `{"name": "lab", "cniVersion": "1.0.0", "plugins": [{
	"type": "ptp",
	"ipam": {"type": "host-local", "ranges": [[{"subnet": %q}]], "routes": [{"dst": "0.0.0.0/0"}]}
}]}`

// containerdConfig leaves out what needs rights on the host, or would load modules into its kernel.
const containerdConfig = `version = 2
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.internal.v1.opt",
]
[plugins."io.containerd.grpc.v1.cri"]
  disable_apparmor = true
  disable_cgroup = true
  restrict_oom_score_adj = true
  sandbox_image = %q
[plugins."io.containerd.grpc.v1.cri".cni]
  conf_dir = "/run/network"
  bin_dir = %q
`

const kubeletConfig = `kind: KubeletConfiguration
apiVersion: kubelet.config.k8s.io/v1beta1
clusterDomain: cluster.local
clusterDNS: [%s]
resolvConf: %q
volumePluginDir: /run/flex
# Only the lab can reach it.
authorization: {mode: AlwaysAllow}
authentication:
  webhook: {enabled: false}
  anonymous: {enabled: true}
# It has no rights on the host.
featureGates: {KubeletInUserNamespace: true}
oomScoreAdj: 0
cgroupsPerQOS: false
enforceNodeAllocatable: []
# The host's disk and swap are not its business.
failSwapOn: false
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 1Mi}
`

// startNode starts a node, and plugs it into the switch.
func (l lab) startNode(ctx context.Context, n node) error {
	group, err := newCgroup(ctx, n.name())
	if err != nil {
		return err
	}
	defer group.Close()
	cmd := l.isolated(ctx, group, nodeRole, strconv.Itoa(int(n)))
	if err := l.supervise(n.name(), cmd); err != nil {
		return err
	}
	return ip(ctx,
		fmt.Sprintf("netns attach %s %d", n.name(), cmd.Process.Pid),
		fmt.Sprintf("link add %s master switch up type veth peer name eth0 netns %[1]s", n.name()),
		"route add "+n.pods()+" via "+n.addr(),
	)
}

// runNode is the first process of a node.
func (l lab) runNode(ctx context.Context, n node) error {
	state, logs := n.name()+"/lib", n.name()+"/log"
	if err := l.mkdirs(state, logs); err != nil {
		return err
	}
	shared := mount{"", "/", "", syscall.MS_REC | syscall.MS_SHARED}
	if err := boot(ctx, n.name(), bind(l.path(state), "/var/lib"), bind(l.path(logs), "/var/log"), shared); err != nil {
		return err
	}
	for _, step := range []func(context.Context, node) error{l.connect, l.startRuntime, l.startKubelet} {
		if err := step(ctx, n); err != nil {
			return err
		}
	}
	// The shims of containers are orphans, which fall to the first process.
	for {
		if _, err := syscall.Wait4(-1, nil, 0, nil); err != nil && !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func (l lab) connect(ctx context.Context, n node) error {
	if err := await(ctx, "ip", "link", "set", "eth0", "up"); err != nil {
		return err
	}
	// The address of a pod that is gone is silent, as in most clusters.
	lines := []string{"address add " + n.addr() + "/24 dev eth0", "route add default via " + controlAddr, "route add blackhole " + podNet}
	for i := range l.nodes {
		if other := node(i + 1); other != n {
			lines = append(lines, "route add "+other.pods()+" via "+other.addr())
		}
	}
	return ip(ctx, lines...)
}

func (l lab) startRuntime(ctx context.Context, n node) error {
	err := errors.Join(
		os.Mkdir("/run/network", 0o755),
		write("/run/network/lab.conflist", networkConfig, n.pods()),
		write("/run/containerd.toml", containerdConfig, registry+"pause:1", l.path("debian/usr/lib/cni")),
		l.daemon("containerd", "--config=/run/containerd.toml"),
	)
	if err != nil {
		return err
	}
	if err := await(ctx, "ctr", "version"); err != nil {
		return err
	}
	return l.pull(ctx)
}

func (l lab) startKubelet(_ context.Context, n node) error {
	return errors.Join(
		write("/run/kubelet.yaml", kubeletConfig, controlAddr, l.path("resolv.conf")),
		l.daemon("kubelet", "--kubeconfig=kubeconfig", "--config=/run/kubelet.yaml", "--node-ip="+n.addr(),
			"--node-labels=topology.kubernetes.io/zone=zone-"+n.name()),
		// Zero leaves a setting of the kernel alone.
		l.daemon("kube-proxy", "--kubeconfig=kubeconfig", "--cluster-cidr="+podNet, "--oom-score-adj=0",
			"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-close-wait=0", "--conntrack-tcp-timeout-established=0"),
	)
}

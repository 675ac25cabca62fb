//go:build linux

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	corev1 "k8s.io/api/core/v1"

	"github.com/hearsay-gossip/hearsay/deploy/pack"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// hosts is the number of addresses for pods. A new pod gets the one that has been free the
// longest. Host 0 is the control plane: it serves DNS and runs probes.
const hosts = size + 5

// kubelet imitates the kubelet, the StatefulSet controller and the cluster's name server, as
// far as an agent can notice. A container is a root directory, in which root owns the program,
// and a network namespace.
type kubelet struct {
	t       *testing.T
	lab     *netlab.Lab
	objects objects
	program string
	dir     string
	secret  map[string]string
	updates int
	free    []int // hosts
	client  *http.Client

	mu   sync.Mutex
	pods map[int]*pod
}

type pod struct {
	host    int
	cmd     *exec.Cmd
	log     *os.File
	root    string
	stopped chan error
}

func newKubelet(t *testing.T, o objects) *kubelet {
	t.Helper()
	dir, err := os.MkdirTemp("", "hearsay-kubelet-")
	must(t, err, os.Chmod(dir, 0o755))
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	// The program of the image. The tests of pack build it in the same way, and share the work.
	program, err := pack.Build(t.Context(), filepath.Join("..", ".."), pack.Commit{Version: "0.0.0"}, dir, "linux/"+runtime.GOARCH)
	must(t, err)
	k := &kubelet{t: t, objects: o, dir: dir, program: program.Path, pods: make(map[int]*pod)}
	made := exec.CommandContext(t.Context(), k.program, "init", "--dir", filepath.Join(dir, "made"))
	if text, err := made.CombinedOutput(); err != nil {
		t.Fatalf("hearsay init: %v\n%s", err, text)
	}
	ring, err := os.ReadFile(filepath.Join(dir, "made", "ring.key"))
	must(t, err)
	k.secret = map[string]string{"ring.key": string(ring), "token": "a-token-of-this-cluster\n"}
	k.lab, err = netlab.New(t, 1+hosts)
	must(t, err)
	for i := range hosts {
		k.free = append(k.free, 1+i)
	}
	k.client = &http.Client{Transport: &http.Transport{DialContext: k.lab.Host(0).DialContext, DisableKeepAlives: true}, Timeout: patience}
	k.serveNames()
	return k
}

// start recreates a pod, with its old volume and at another address.
func (k *kubelet) start(i int) {
	k.t.Helper()
	spec := k.objects.pod.Spec
	group := int(*spec.SecurityContext.FSGroup)
	p := &pod{host: k.free[0], root: filepath.Join(k.dir, fmt.Sprintf("pod-%d", i)), stopped: make(chan error, 1)}
	k.free = k.free[1:]
	must(k.t, os.RemoveAll(p.root), os.MkdirAll(filepath.Join(p.root, "usr", "bin"), 0o755), os.MkdirAll(filepath.Join(p.root, "etc"), 0o755),
		os.Link(k.program, filepath.Join(p.root, "usr", "bin", "hearsay")),
		os.WriteFile(filepath.Join(p.root, "etc", "resolv.conf"), fmt.Appendf(nil,
			"nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", k.lab.Host(0).Addr(), namespace), 0o644))
	container := spec.Containers[0]
	for _, m := range container.VolumeMounts {
		path := filepath.Join(p.root, m.MountPath)
		must(k.t, os.MkdirAll(filepath.Dir(path), 0o755))
		if source := secretOf(spec.Volumes, m.Name); source != nil {
			k.mountSecret(path, fs.FileMode(*source.DefaultMode), group)
			continue
		}
		volume := k.volume(i, m.Name)
		must(k.t, os.MkdirAll(volume, 0o755), openToGroup(volume, group), os.Rename(volume, path))
	}
	args := []string{
		fmt.Sprintf("--userspec=%d:%d", *spec.SecurityContext.RunAsUser, *spec.SecurityContext.RunAsGroup), fmt.Sprintf("--groups=%d", group),
		p.root, "/usr/bin/hearsay",
	}
	p.cmd = k.lab.Host(p.host).Command(context.WithoutCancel(k.t.Context()), "chroot", append(args, container.Args...)...)
	for _, v := range container.Env {
		p.cmd.Env = append(p.cmd.Env, v.Name+"="+k.value(i, p, v))
	}
	var err error
	p.log, err = os.OpenFile(filepath.Join(k.dir, fmt.Sprintf("log-%d", i)), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(k.t, err)
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	must(k.t, p.cmd.Start())
	go func() { p.stopped <- p.cmd.Wait() }()
	k.mu.Lock()
	k.pods[i] = p
	k.mu.Unlock()
}

// value returns the value of an environment variable of a container.
func (k *kubelet) value(i int, p *pod, v corev1.EnvVar) string {
	k.t.Helper()
	if v.ValueFrom == nil {
		return strings.ReplaceAll(v.Value, "$(HEARSAY_NAME)", fmt.Sprintf("%s-%d", k.objects.set.Name, i))
	}
	switch field := v.ValueFrom.FieldRef.FieldPath; field {
	case "metadata.name":
		return fmt.Sprintf("%s-%d", k.objects.set.Name, i)
	case "status.podIP":
		return k.lab.Host(p.host).Addr().String()
	case "metadata.labels['topology.kubernetes.io/zone']":
		return "" // as in versions that do not copy it
	default:
		k.t.Fatalf("%s: field %s is not known here", v.Name, field)
		return ""
	}
}

func secretOf(volumes []corev1.Volume, name string) *corev1.SecretVolumeSource {
	for _, v := range volumes {
		if v.Name == name {
			return v.Secret
		}
	}
	return nil // a volume claim
}

// volume returns the directory that keeps a pod's volume while the pod is not running.
func (k *kubelet) volume(i int, name string) string {
	return filepath.Join(k.dir, fmt.Sprintf("volume-%s-%d", name, i))
}

// openToGroup does what fsGroup means: every file belongs to the group, which may write it.
func openToGroup(volume string, group int) error {
	return filepath.WalkDir(volume, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		mode := info.Mode().Perm() | 0o660
		if entry.IsDir() {
			mode |= 0o110 | fs.ModeSetgid
		}
		return errors.Join(os.Lchown(path, -1, group), os.Chmod(path, mode))
	})
}

// mountSecret writes the secret as the kubelet does, for a new or a running pod: it writes a
// new folder and then points a symlink at it.
func (k *kubelet) mountSecret(path string, mode fs.FileMode, group int) {
	k.t.Helper()
	data, link := fmt.Sprintf("..2026_12_20_01_00_00.%d", k.updates), filepath.Join(path, "..data")
	must(k.t, os.MkdirAll(filepath.Join(path, data), 0o755))
	before, err := os.Readlink(link)
	isNew := errors.Is(err, fs.ErrNotExist)
	for name, text := range k.secret {
		file := filepath.Join(path, data, name)
		must(k.t, os.WriteFile(file, []byte(text), 0o600), os.Chown(file, 0, group), os.Chmod(file, mode))
		if isNew {
			must(k.t, os.Symlink("..data/"+name, filepath.Join(path, name)))
		}
	}
	must(k.t, os.Symlink(data, link+"_tmp"), os.Rename(link+"_tmp", link))
	if !isNew {
		must(k.t, err, os.RemoveAll(filepath.Join(path, before)))
	}
}

// replaceSecret changes one value of the secret, as new pods see it.
func (k *kubelet) replaceSecret(name, text string) {
	k.updates++
	k.secret[name] = text
}

// renewSecrets updates the secret in the running pods.
func (k *kubelet) renewSecrets() {
	k.t.Helper()
	spec := k.objects.pod.Spec
	for _, p := range k.pods {
		for _, m := range spec.Containers[0].VolumeMounts {
			if source := secretOf(spec.Volumes, m.Name); source != nil {
				k.mountSecret(filepath.Join(p.root, m.MountPath), fs.FileMode(*source.DefaultMode), int(*spec.SecurityContext.FSGroup))
			}
		}
	}
}

// stop ends pods at once, and waits until they have ended within their grace period.
func (k *kubelet) stop(all ...int) {
	k.t.Helper()
	for _, i := range all {
		must(k.t, k.pods[i].cmd.Process.Signal(syscall.SIGTERM))
	}
	grace := time.NewTimer(time.Duration(*k.objects.pod.Spec.TerminationGracePeriodSeconds) * time.Second)
	defer grace.Stop()
	for _, i := range all {
		p := k.pods[i]
		select {
		case err := <-p.stopped:
			if err != nil {
				k.t.Errorf("pod %d ends with %v", i, err)
			}
		case <-grace.C:
			k.fail("pods %v have not ended in their grace period", all)
		}
		must(k.t, p.log.Close())
		for _, m := range k.objects.pod.Spec.Containers[0].VolumeMounts {
			if secretOf(k.objects.pod.Spec.Volumes, m.Name) == nil {
				must(k.t, os.Rename(filepath.Join(p.root, m.MountPath), k.volume(i, m.Name)))
			}
		}
		k.free = append(k.free, p.host)
		k.mu.Lock()
		delete(k.pods, i)
		k.mu.Unlock()
	}
}

// awaitReady polls the readiness probe until it succeeds.
func (k *kubelet) awaitReady(i int) {
	k.t.Helper()
	probe := k.objects.pod.Spec.Containers[0].ReadinessProbe.HTTPGet
	k.await(fmt.Sprintf("pod %d is ready", i), func() error {
		if status, text := k.request(i, http.MethodGet, probe.Path, ""); status != http.StatusOK {
			return fmt.Errorf("%d %s", status, text)
		}
		return nil
	})
}

// request asks the agent of a pod by the pod's name, and returns its answer, or status 0 and
// why there is none.
func (k *kubelet) request(i int, method, path, body string) (status int, text string) {
	url := fmt.Sprintf("http://%s:8500%s", k.lab.Host(k.pods[i].host).Addr(), path)
	req, err := http.NewRequestWithContext(k.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Host = fmt.Sprintf("%s-%d.%s:8500", k.objects.set.Name, i, k.objects.set.Spec.ServiceName) // as the manual has it
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(k.secret["token"]))
	answer, err := k.client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(data)
}

// await polls a condition until it holds.
func (k *kubelet) await(what string, check func() error) {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(k.t.Context(), patience)
	defer cancel()
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		err := check()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			k.fail("%s: not within %v: %v", what, patience, err)
		case <-ticker.C:
		}
	}
}

// fail fails the test and prints the end of each log.
func (k *kubelet) fail(format string, args ...any) {
	k.t.Helper()
	for i := range size {
		text, err := os.ReadFile(filepath.Join(k.dir, fmt.Sprintf("log-%d", i)))
		k.t.Logf("pod %d, %v:\n%s", i, err, text[max(0, len(text)-4096):])
	}
	k.t.Fatalf(format, args...)
}

// serveNames answers for the headless service with the addresses of its pods.
func (k *kubelet) serveNames() {
	k.t.Helper()
	var service corev1.Service
	for _, s := range k.objects.services {
		if s.Name == k.objects.set.Spec.ServiceName {
			service = s
		}
	}
	if !service.Spec.PublishNotReadyAddresses || service.Spec.ClusterIP != corev1.ClusterIPNone {
		k.t.Fatalf("service %q must be headless and publish pods that are not ready: %+v", service.Name, service.Spec)
	}
	var socket net.PacketConn
	control := k.lab.Host(0)
	must(k.t, control.Do(func() (err error) {
		socket, err = net.ListenPacket("udp", netip.AddrPortFrom(control.Addr(), 53).String())
		return err
	}))
	full := fmt.Sprintf("%s.%s.svc.cluster.local.", service.Name, namespace)
	server := &dns.Server{PacketConn: socket, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, question *dns.Msg) {
		answer := new(dns.Msg).SetReply(question)
		if asked := question.Question[0]; asked.Name != full {
			answer.Rcode = dns.RcodeNameError
		} else if asked.Qtype == dns.TypeA {
			for _, addr := range k.addresses() {
				answer.Answer = append(answer.Answer, &dns.A{
					Hdr: dns.RR_Header{Name: full, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 5}, A: addr.AsSlice(),
				})
			}
		}
		_ = w.WriteMsg(answer) // a client that went away asks again
	})}
	ended := make(chan error, 1)
	go func() { ended <- server.ActivateAndServe() }()
	k.t.Cleanup(func() { must(k.t, socket.Close()); <-ended })
}

// addresses returns the addresses of all pods, ready or not.
func (k *kubelet) addresses() (all []netip.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.pods {
		all = append(all, k.lab.Host(p.host).Addr())
	}
	return all
}

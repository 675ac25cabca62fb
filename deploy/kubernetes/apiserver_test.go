package kubernetes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

const (
	namespace = "default"
	patience  = time.Minute
	period    = 50 * time.Millisecond // between two checks of a condition
)

// program returns the path of helm, etcd or kube-apiserver. If $PATH lacks it, micromamba installs
// all three in the user's cache.
func program(t *testing.T, name string) string {
	t.Helper()
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	cache, err := os.UserCacheDir()
	must(t, err)
	dir := filepath.Join(cache, "hearsay", "kubernetes")
	path := filepath.Join(dir, "bin", name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if _, err := exec.LookPath("micromamba"); err != nil && os.Getenv("CI") != "true" {
		t.Skipf("needs %s, or micromamba to install it", name)
	}
	text, err := exec.CommandContext(t.Context(), "micromamba", "create", "--yes", "--quiet", "--prefix", dir, "--channel", "conda-forge",
		"kubernetes-helm=4", "kubernetes-server=1.34", "etcd").CombinedOutput()
	if err != nil {
		t.Fatalf("install %s: %v\n%s", name, err, text)
	}
	return path
}

// apiServer is a real kube-apiserver on loopback. It validates and stores objects; nothing runs them.
type apiServer struct {
	dir, url, token string
	client          *http.Client
}

func startAPIServer(t *testing.T) *apiServer {
	t.Helper()
	store, peers, port := "http://"+ports.Addr(t), "http://"+ports.Addr(t), ports.Reserve(t)
	s := &apiServer{dir: t.TempDir(), url: "https://" + ports.Loopback(port), token: rand.Text()}
	// The server makes a certificate for itself.
	s.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: patience}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	keyFile := s.write(t, "accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	s.write(t, "kubeconfig", fmt.Sprintf(`{"current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
		"clusters": [{"name": "test", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}],
		"users": [{"name": "test", "user": {"token": %q}}]}`, s.url, s.token))
	s.start(t, "etcd", "--data-dir=etcd-data", "--listen-client-urls="+store, "--advertise-client-urls="+store,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
	s.start(t, "kube-apiserver", "--etcd-servers="+store, "--cert-dir=.", "--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", port),
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--service-account-issuer="+s.url, "--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile,
		"--token-auth-file="+s.write(t, "tokens", s.token+",admin,admin,system:masters\n"))

	ticks, limit := time.Tick(5*period), time.After(3*patience)
	for {
		err := errors.Join(s.get(t, "/readyz", nil), s.get(t, "/api/v1/namespaces/"+namespace, nil))
		if err == nil {
			return s
		}
		select {
		case <-ticks:
		case <-limit:
			log, _ := os.ReadFile(filepath.Join(s.dir, "kube-apiserver.log"))
			t.Fatalf("the API server is not ready: %v\n%s", err, log[max(0, len(log)-4096):])
		}
	}
}

func (s *apiServer) write(t *testing.T, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(s.dir, name)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// start runs a program until the test ends.
func (s *apiServer) start(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program(t, name), args...)
	log, err := os.Create(filepath.Join(s.dir, name+".log"))
	must(t, err)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	must(t, cmd.Start(), log.Close())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
}

// get decodes what the server has at a path, unless into is nil.
func (s *apiServer) get(t testing.TB, path string, into any) error {
	t.Helper()
	return s.request(t, http.MethodGet, path, into)
}

func (s *apiServer) request(t testing.TB, method, path string, into any) error {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+path, nil)
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+s.token)
	resp, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", path, resp.Status, body)
	}
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// release is what the API server has stored for a release of the chart.
type release struct {
	pod      corev1.PodTemplateSpec
	agent    corev1.Container
	env      map[string]string
	strategy string         // of updates
	service  corev1.Service // for clients; empty if there is none
}

// helm runs Helm against this server.
func (s *apiServer) helm(t *testing.T, args ...string) error {
	t.Helper()
	_, err := s.helmOutput(t, args...)
	return err
}

func (s *apiServer) helmOutput(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return helm(t, append(args, "--kubeconfig", filepath.Join(s.dir, "kubeconfig"))...)
}

// apply installs or upgrades a release, with values from the text of a file and from flags. They
// may turn protections off.
func (s *apiServer) apply(t *testing.T, name, values string, flags ...string) release {
	t.Helper()
	args := []string{"upgrade", "--install", name, "hearsay", "--set=allowWeakerSecurity=true"}
	if values != "" {
		args = append(args, "--values", s.write(t, "values.yaml", values))
	}
	must(t, s.helm(t, append(args, flags...)...))
	return s.stored(t, name)
}

func (s *apiServer) stored(t *testing.T, name string) (r release) {
	t.Helper()
	var set appsv1.DaemonSet // the template of a StatefulSet is in the same place
	if s.get(t, "/apis/apps/v1/namespaces/default/daemonsets/"+name, &set) != nil {
		must(t, s.get(t, "/apis/apps/v1/namespaces/default/statefulsets/"+name, &set))
	}
	_ = s.get(t, "/api/v1/namespaces/default/services/"+name, &r.service) // the caller looks at its ports
	r.pod, r.agent, r.env = set.Spec.Template, set.Spec.Template.Spec.Containers[0], make(map[string]string)
	r.strategy = string(set.Spec.UpdateStrategy.Type)
	for _, v := range r.agent.Env {
		r.env[v.Name] = v.Value
	}
	return r
}

// helm runs Helm without the user's configuration, and returns its output.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var complaints strings.Builder
	cmd := exec.CommandContext(t.Context(), program(t, "helm"), args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &complaints
	out, err := cmd.Output()
	if err != nil || complaints.Len() > 0 { // such as the server's warning of an unknown field
		return "", errors.Join(fmt.Errorf("helm %s: %s", strings.Join(args, " "), &complaints), err)
	}
	return string(out), nil
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

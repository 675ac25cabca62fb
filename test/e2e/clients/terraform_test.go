package clients

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
)

var withTerraform = flag.Bool("terraform", false, "run OpenTofu with the provider for Consul; it installs them from conda-forge")

const terraformModule = `
terraform {
  required_providers {
    consul = { source = "registry.terraform.io/hashicorp/consul" }
  }
}
variable "prefix" { default = "app/" }
variable "identities" {
  type    = list(string)
  default = []
}

resource "consul_acl_policy" "app" {
  name  = "app"
  rules = "key_prefix \"${var.prefix}\" { policy = \"read\" }"
}
resource "consul_acl_policy" "nodes" {
  name        = "nodes"
  datacenters = ["dc1"]
  rules       = "node_prefix \"\" { policy = \"read\" }"
}
resource "consul_acl_role" "app" {
  name     = "app"
  policies = [consul_acl_policy.app.id]
  service_identities { service_name = "web" }
  dynamic "node_identities" {
    for_each = var.identities
    content {
      node_name  = node_identities.value
      datacenter = "dc1"
    }
  }
}
resource "consul_acl_role" "spare" {
  name     = "spare"
  policies = [consul_acl_policy.nodes.id]
}
resource "consul_acl_token" "app" {
  description = "app"
  roles       = [consul_acl_role.app.name]
  policies    = [consul_acl_policy.nodes.name]
  dynamic "templated_policies" {
    for_each = var.identities
    content {
      template_name = "builtin/node"
      template_variables { name = templated_policies.value }
    }
  }
}
resource "consul_acl_token_role_attachment" "anonymous" {
  token_id = "00000000-0000-0000-0000-000000000002"
  role     = consul_acl_role.spare.name
}
resource "consul_acl_token_policy_attachment" "anonymous" {
  token_id = consul_acl_token_role_attachment.anonymous.token_id
  policy   = consul_acl_policy.nodes.name
}
data "consul_acl_role" "app" { name = consul_acl_role.app.name }
data "consul_acl_policy" "app" { name = consul_acl_policy.app.name }
data "consul_acl_token" "app" { accessor_id = consul_acl_token.app.id }
data "consul_acl_token_secret_id" "app" { accessor_id = consul_acl_token.app.id }

output "accessor" { value = consul_acl_token.app.id }
output "role" { value = data.consul_acl_role.app.id }
output "secret" { value = nonsensitive(sensitive(data.consul_acl_token_secret_id.app.secret_id)) }
`

// terraform is a directory with the module and its state.
type terraform struct {
	t            *testing.T
	program, dir string
	at           *side
}

func newTerraform(t *testing.T, at func(*testing.T) *side) *terraform {
	t.Helper()
	if !*withTerraform {
		t.Skip("needs -terraform")
	}
	cache, err := os.UserCacheDir()
	must(t, err)
	root := filepath.Join(cache, "hearsay", "opentofu-1.11.5")
	tf := &terraform{t: t, program: filepath.Join(root, "bin", "tofu"), dir: t.TempDir(), at: at(t)}
	if _, err := os.Stat(tf.program); err != nil {
		install := exec.Command("micromamba", "create", "-y", "-p", root, "--override-channels", "-c", "conda-forge", "opentofu=1.11.5", "terraform-provider-consul=2.23.0")
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("micromamba: %v: %s", err, out)
		}
	}
	must(t, os.WriteFile(filepath.Join(tf.dir, "main.tf"), []byte(terraformModule), 0o600))
	tf.run("init", "-plugin-dir", filepath.Join(root, "plugins")) // asks no registry
	return tf
}

func (tf *terraform) run(args ...string) string {
	tf.t.Helper()
	run := exec.Command(tf.program, args...)
	run.Dir = tf.dir
	run.Env = []string{
		"HOME=" + tf.dir, "CHECKPOINT_DISABLE=1", "TF_INPUT=0", "TF_CLI_ARGS=-no-color",
		"CONSUL_HTTP_ADDR=" + tf.at.agent.http, "CONSUL_HTTP_TOKEN=" + managementSecret,
	}
	out, err := run.CombinedOutput()
	if err != nil {
		tf.t.Fatalf("tofu %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// apply wants a summary, and that nothing is left to do afterwards.
func (tf *terraform) apply(summary string, args ...string) {
	tf.t.Helper()
	if out := tf.run(append([]string{"apply", "-auto-approve"}, args...)...); !strings.Contains(out, summary) {
		tf.t.Fatalf("want %s:\n%s", summary, out)
	}
	tf.run(append([]string{"plan", "-detailed-exitcode"}, args...)...)
}

// wantReads checks which key the application can read with the secret that Terraform hands to it.
func (tf *terraform) wantReads(allowed, denied string) {
	tf.t.Helper()
	as := &api.QueryOptions{Token: tf.run("output", "-raw", "secret")}
	if _, _, err := tf.at.agent.client.KV().Get(allowed, as); err != nil {
		tf.t.Errorf("%s: %v", allowed, err)
	}
	if _, _, err := tf.at.agent.client.KV().Get(denied, as); err == nil {
		tf.t.Errorf("%s can be read", denied)
	}
}

// keeperSide is hearsay with readable secrets.
func keeperSide(t *testing.T) *side {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(key, []byte("the-key-for-the-secrets"), 0o600))
	return hearsaySide(t, "--acl-secrets-key-file", key)
}

func TestTerraformManagesACLs(t *testing.T) {
	for name, at := range map[string]func(*testing.T) *side{"Consul": consulSide, "hearsay": keeperSide} {
		t.Run(name, func(t *testing.T) {
			tf := newTerraform(t, at)
			tf.apply("7 added, 0 changed, 0 destroyed")
			tf.wantReads("app/k", "other/k")

			// It notices what was deleted behind its back.
			_, err := tf.at.agent.client.ACL().TokenDelete(tf.run("output", "-raw", "accessor"), nil)
			must(t, err)
			_, err = tf.at.agent.client.ACL().RoleDelete(tf.run("output", "-raw", "role"), nil)
			must(t, err)
			tf.apply("2 added, 1 changed, 0 destroyed", "-var", "prefix=other/")
			tf.wantReads("other/k", "app/k")
			if name == "hearsay" { // Consul 1.7.3 has none yet
				tf.apply("0 added, 2 changed, 0 destroyed", "-var", "prefix=other/", "-var", `identities=["n1"]`)
			}
			tf.run("destroy", "-auto-approve")
			if roles, _, err := tf.at.agent.client.ACL().RoleList(nil); err != nil || len(roles) > 0 {
				t.Errorf("roles are left: %v, %v", roles, err)
			}
		})
	}
}

func TestTerraformFindsNothingToDoAfterAMove(t *testing.T) {
	tf := newTerraform(t, consulSide)
	tf.apply("7 added")
	old := tf.at
	move := func(t *testing.T, to *side) string {
		t.Helper()
		hearsay, err := binary()
		must(t, err)
		run := exec.Command(hearsay, "migrate", "records", old.agent.http, "--http", to.agent.http)
		run.Env = []string{"CONSUL_HTTP_TOKEN=" + managementSecret, "HEARSAY_TOKEN=" + managementSecret}
		out, err := run.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "roles 2") {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	const warning = "consul_acl_token_secret_id"
	t.Run("without a key", func(t *testing.T) {
		if said := move(t, hearsaySide(t)); !strings.Contains(said, warning) {
			t.Errorf("no warning: %s", said)
		}
	})
	tf.at = keeperSide(t)
	if said := move(t, tf.at); strings.Contains(said, warning) {
		t.Error(said)
	}
	tf.run("plan", "-detailed-exitcode")
	tf.wantReads("app/k", "other/k")
}

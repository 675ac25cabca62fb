package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// doctorCmd takes all settings of the agent, and the flags of a connection that are none of them.
type doctorCmd struct {
	JSON       bool          `name:"json" help:"Print JSON."`
	CAFile     string        `name:"ca-file" placeholder:"FILE" env:"HEARSAY_CA_FILE" help:"CA certificates for verifying the agent's certificate (default: the system's CAs)."`
	ClientCert string        `placeholder:"FILE" env:"HEARSAY_CLIENT_CERT" help:"TLS client certificate, if the agent requires client authentication."`
	ClientKey  string        `placeholder:"FILE" env:"HEARSAY_CLIENT_KEY" help:"Private key for the certificate (default: read from the certificate file)."`
	Timeout    time.Duration `default:"20s" env:"HEARSAY_TIMEOUT" help:"How long to wait for the agent."`
	agentCmd
}

// Help is shown below the line of the command.
func (doctorCmd) Help() string {
	return "Prints the current problems of all agents, and the problems that ended within the last day. " +
		"It tests UDP, TCP and large packets between the agent at --http and a sample of up to 15 other members, and checks clocks, keys, versions, disks and settings. " +
		"Each finding comes with a suggested fix. The exit code is 1 if there are any findings.\n\n" +
		"With --join, the command checks this host and needs no running agent. " +
		"It accepts the same flags, environment variables and configuration file as hearsay agent, and tests the files, disk, ports and seeds without joining the cluster. " +
		"It also runs these tests if no agent responds and the settings include seeds."
}

func (c *doctorCmd) Run(t *terminal, parsed *kong.Context) error {
	diagnosis, err := c.diagnose(t, parsed)
	if err != nil {
		return err
	}
	if c.JSON {
		err = printJSON(t.stdout, diagnosis)
	} else {
		err = printDiagnosis(t.stdout, &diagnosis)
	}
	if err == nil && len(diagnosis.Findings) > 0 {
		return silent{errors.New("there are findings")}
	}
	return err
}

func (c *doctorCmd) diagnose(t *terminal, parsed *kong.Context) (api.Diagnosis, error) {
	// Seeds in a variable or a file are there for the agent, so only the flag chooses.
	if slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "join" && !p.Resolved }) {
		return c.diagnoseHost(t)
	}
	at := connection{HTTP: c.HTTP, TokenFile: c.TokenFile, CAFile: c.CAFile, ClientCert: c.ClientCert, ClientKey: c.ClientKey, Timeout: c.Timeout}
	if err := at.Validate(); err != nil {
		return api.Diagnosis{}, usagef("%w", err)
	}
	diagnosis, unanswered := ask(t, &at, method((*client.Client).Doctor))
	switch {
	case !errors.Is(unanswered, client.ErrUnavailable):
		return diagnosis, unanswered
	case len(c.Join) == 0:
		return diagnosis, fmt.Errorf("%w\nto examine this host without an agent, add --join ADDRESS and the agent's settings", unanswered)
	}
	diagnosis, err := c.diagnoseHost(t)
	absent := api.Finding{Code: api.FindingNotTried, Members: []string{}, Cause: unanswered.Error(), Remedy: "Start the agent, or correct --http."}
	diagnosis.Findings = slices.Insert(diagnosis.Findings, 0, absent)
	return diagnosis, err
}

func (c *doctorCmd) diagnoseHost(t *terminal) (api.Diagnosis, error) {
	cfg, err := c.config()
	if err != nil {
		return api.Diagnosis{}, err
	}
	diagnosis, err := agent.Diagnose(t.ctx, cfg)
	found, invalid := c.checkRest(t)
	diagnosis.Notes = append(diagnosis.Notes, found.Notes...)
	diagnosis.Notes = append(diagnosis.Notes, found.Warnings...)
	if invalid != nil {
		for line := range strings.Lines(invalid.Error()) {
			diagnosis.Findings = append(diagnosis.Findings, api.Finding{
				Code: api.ProblemServiceFiles, Members: []string{}, Cause: strings.TrimSpace(line), Remedy: "Correct that; the agent starts without it.",
			})
		}
	}
	return diagnosis, err
}

// endedShown is how many ended problems are printed, so that the findings stay on the screen.
const endedShown = 20

// printDiagnosis prints a line for each ended problem, each finding and each note, and a summary.
func printDiagnosis(w io.Writer, d *api.Diagnosis) error {
	var text strings.Builder
	earlier := max(len(d.Ended)-endedShown, 0)
	if earlier > 0 {
		fmt.Fprintf(&text, "ended: %s, which --json lists\n", counted(earlier, "earlier problem"))
	}
	for _, p := range d.Ended[earlier:] {
		fmt.Fprintln(&text, escape(fmt.Sprintf("ended: [%s] on %s from %s to %s: %s", p.Code, p.Node, p.Since.Format(time.RFC3339), p.Until.Format(time.RFC3339), p.Cause)))
	}
	for _, f := range d.Findings {
		fmt.Fprintln(&text, escape(fmt.Sprintf("[%s] %s: %s", f.Code, f.Cause, continued(f.Remedy))))
	}
	for _, note := range d.Notes {
		fmt.Fprintln(&text, escape("note: "+note))
	}
	summary := "no findings"
	if len(d.Findings) > 0 {
		summary = counted(len(d.Findings), "finding")
	}
	if len(d.Tried) > 0 {
		summary += "; tried " + strings.Join(d.Tried, ", ")
	}
	_, err := fmt.Fprintln(w, text.String()+escape(summary))
	return err
}

// continued returns a sentence as the second half of another. An abbreviation keeps its capitals.
func continued(sentence string) string {
	word, _, _ := strings.Cut(sentence, " ")
	if word == "" || word[1:] != strings.ToLower(word[1:]) {
		return sentence
	}
	return strings.ToLower(word) + sentence[len(word):]
}

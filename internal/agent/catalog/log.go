package catalog

import (
	"log/slog"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// log writes a note of the machine to the log. The machine bounds their rate.
func log(l *slog.Logger, n *services.Note) {
	switch n.Kind {
	case services.ServiceRegistered:
		l.Info("service registered", "service", n.Service, "name", n.Text)
	case services.ServiceDeregistered:
		l.Info("service deregistered", "service", n.Service, "reason", n.Text)
	case services.CheckRegistered:
		l.Info("check registered", "check", n.Check, "service", n.Service)
	case services.CheckDeregistered:
		l.Info("check deregistered", "check", n.Check, "service", n.Service)
	case services.MaintenanceBegan:
		l.Info("maintenance mode is on", "service", n.Service, "reason", n.Text)
	case services.MaintenanceEnded:
		l.Info("maintenance mode is off", "service", n.Service)
	case services.NodeRegistered:
		l.Info("external node registered", "external", n.Node, "service", n.Service)
	case services.NodeDeregistered:
		l.Info("external node deregistered", "external", n.Node, "service", n.Service, "check", n.Check)
	case services.StatusChanged:
		if n.Node != "" {
			l = l.With("external", n.Node)
		}
		switch {
		case n.Status == Passing:
			l.Info("check is passing", "check", n.Check, "service", n.Service, "status", n.Status, "output", n.Text)
		case n.Text == services.RestartOutput:
			l.Info("check is critical until its next run", "check", n.Check, "service", n.Service)
		default:
			l.Warn("check is failing", "check", n.Check, "service", n.Service, "status", n.Status, "output", n.Text)
		}
	case services.LastResortBegan:
		l.Warn("service has no passing instance; doubtful ones are offered as a last resort", "service", n.Service, "instances", n.Count)
	case services.LastResortEnded:
		l.Info("no instance of a service is a last resort any more", "service", n.Service)
	case services.NotRestored:
		l.Warn("saved service cannot be restored", "service", n.Service, "err", n.Text)
	case services.Unreadable:
		l.Warn("cannot read the services of a member", "peer", n.Node, "err", n.Text)
	case services.NotPublished:
		l.Warn("services are not published", "err", n.Text)
	case services.Suppressed:
		l.Info("lines about services and checks were left out of the log", "count", n.Count)
	}
}

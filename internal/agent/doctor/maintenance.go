package doctor

import "github.com/hearsay-gossip/hearsay"

// maintenanceNotes names the members in maintenance mode. An operator has chosen that, so it is no finding.
func (d *Doctor) maintenanceNotes(members []hearsay.Member) []string {
	if d.InMaintenance == nil {
		return nil
	}
	var found []string
	reasons := d.InMaintenance()
	for i := range members {
		if reason, on := reasons[members[i].ID]; on {
			found = append(found, members[i].Name+" ("+reason+")")
		}
	}
	if len(found) == 0 {
		return nil
	}
	return []string{"Clients do not find the services of the members in maintenance mode: " + list(found) + "."}
}

package maps

// Opening returns the names of the maps whose files the agent is still reading.
func (s *Maps) Opening() (names []string) {
	for _, one := range s.shares {
		if _, isOpening := s.held(one.Name); isOpening {
			names = append(names, one.Name)
		}
	}
	return names
}

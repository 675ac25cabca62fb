package services

// Door lets the agent reach the machine of an exported driver, without adding to that driver's API. The driver
// embeds one under an unexported name.
type Door func(step func(*Machine))

func (d Door) enter(step func(*Machine)) { d(step) }

// Enter runs one step of a driver's machine.
func Enter(driver interface{ enter(func(*Machine)) }, step func(*Machine)) { driver.enter(step) }

package agent

import "errors"

// RingPath returns the path of the ring.key that an agent with these settings uses. After a rotation that is the one
// in its data directory. Only SecretDir, DataDir and DataOwner matter.
func RingPath(cfg Config) (string, error) {
	if cfg.SecretDir == "" {
		return "", errors.New("an agent without a secret directory has no ring.key")
	}
	operator, err := cfg.ring()
	if err != nil {
		return "", err
	}
	if err := cfg.findData(operator); err != nil {
		return "", err
	}
	files := cfg.ringFiles()
	if _, err := files.Load(operator); err != nil {
		return "", err
	}
	return ringPath(files.From), nil
}

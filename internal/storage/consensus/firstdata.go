package consensus

import "slices"

// FirstData decides whether a server without data may start a cluster. Its methods must not block.
type FirstData interface {
	// Verdict reports whether this server can load the first data as the seeder, and says why no cluster
	// may start without data. The objection is empty if one may.
	Verdict() (loads bool, objection string)
	// Waits is called while only an objection keeps a cluster from starting, and with an empty one
	// when that has ended. member is the ID of the server that objects.
	Waits(member, objection string)
}

// IsNew reports whether the log in dir has never had data. A member that has only waited for others
// leaves a new log behind.
func IsNew(dir string) (bool, error) {
	begun, _, err := readMark(dir)
	if begun || err != nil {
		return false, err
	}
	id, isMember, err := readIdentity(dir)
	if isMember || err != nil {
		return err == nil && id.Cluster == "", err
	}
	hasLog, err := exists(dir)
	return !hasLog && err == nil, err
}

// verdict implements [FirstData.Verdict], also for a server without one.
func (c *cluster) verdict() (loads bool, objection string) {
	own := c.cfg.Cluster
	if own.FirstData == nil {
		return own.Seed, ""
	}
	return own.FirstData.Verdict()
}

// hasObjection reports whether founders must not start a cluster yet, and tells [FirstData] why. Any founder
// may know of data that the others lack the settings for. Only a seeder with data overrules it.
func (c *cluster) hasObjection(founders []discoveryInfo) bool {
	seeder := seederOf(founders)
	loads := slices.ContainsFunc(founders, func(f discoveryInfo) bool { return f.ID == seeder && (f.Loads || f.Seeding) })
	var objector discoveryInfo
	for _, f := range founders {
		if !loads && f.Objection != "" && (objector.ID == "" || f.ID == c.cfg.ID) {
			objector = f
		}
	}
	if first := c.cfg.Cluster.FirstData; first != nil {
		first.Waits(objector.ID, objector.Objection)
	}
	return objector.ID != ""
}

package consensus

import "slices"

// FirstData decides whether a server without data may bootstrap a cluster. It can object, for example because a
// backup exists that an empty cluster would ignore. Its methods must not block.
type FirstData interface {
	// Verdict returns this server's view. loads reports whether it can load the initial data if it is the seeder.
	// objection says why the cluster must not start without data, and is empty if it may.
	Verdict() (loads bool, objection string)
	// Waits is called while an objection is all that prevents the bootstrap. member is the ID of the server that
	// objects. Waits is called with an empty objection when the wait has ended.
	Waits(member, objection string)
}

// IsNew reports whether the log in dir has never had data. A log is still new if its server has only waited for
// other members.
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

// verdict returns the result of [FirstData.Verdict], or the default if the server has no [FirstData].
func (c *cluster) verdict() (loads bool, objection string) {
	own := c.cfg.Cluster
	if own.FirstData == nil {
		return own.Seed, ""
	}
	return own.FirstData.Verdict()
}

// hasObjection reports whether a founder objects to bootstrapping now, and passes the objection to
// [FirstData.Waits]. One objection is enough, because a founder may know of data that the others are not configured
// to find. Objections are overruled only if the seeder can load data or is loading it.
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

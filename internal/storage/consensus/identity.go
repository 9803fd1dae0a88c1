package consensus

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// identity is the data that a member of a cluster stores in a file beside its log.
type identity struct {
	// Cluster is the cluster ID: the member ID of the first founder, possibly with the suffix of
	// [identity.separate]. It is empty until the member has joined a cluster.
	Cluster string `json:"cluster,omitempty"`
	Epoch   uint64 `json:"epoch"`          // the number of starts
	Open    bool   `json:"open,omitempty"` // see [Log.OpenCluster]
	// Address is where other members reached this one at its last start.
	Address string `json:"address,omitempty"`
	// FoundedEmpty is set if this server started its cluster alone and without data.
	FoundedEmpty bool `json:"foundedEmpty,omitempty"`
	// Recovered is the index of the snapshot that the latest [Recover] wrote, or 0.
	Recovered uint64 `json:"recovered,omitempty"`
	// Banned is the reason for which the cluster has permanently refused this
	// directory; empty if it has not.
	Banned string `json:"banned,omitempty"`
	Run    string `json:"-"` // random for each start
}

// separate gives the cluster ID a new random suffix, so that it differs from the ID in every copy of the directory.
// Members of different clusters refuse each other's connections, but do not ban each other. Only the sole member of
// a cluster may call it.
func (id *identity) separate() { id.Cluster = id.founder() + "." + rand.Text() }

// founder returns the member ID of the server that has started the cluster, or "".
func (id *identity) founder() string {
	founder, _, _ := strings.Cut(id.Cluster, ".")
	return founder
}

// isBanned reports whether the directory must not be used. A stored refusal of a too old version does not count,
// because an upgrade resolves it; see [tooOld].
func (id *identity) isBanned() bool { return id.Banned != "" && !strings.HasPrefix(id.Banned, tooOld) }

// identityPath returns the path of the identity file for the log in dir.
func identityPath(dir string) string { return filepath.Clean(dir) + ".member" }

// readIdentity reads the identity file for dir; ok is false if there is none.
func readIdentity(dir string) (id identity, ok bool, err error) {
	path := identityPath(dir)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return id, false, nil
	}
	if err != nil {
		return id, false, datadir.Explain("read", path, err)
	}
	if err := json.Unmarshal(text, &id); err != nil {
		return id, false, WithRoleAdvice(damaged(path, err), dir)
	}
	return id, true, nil
}

// write stores the identity.
func (id *identity) write(dir string) error {
	return datadir.WriteFile(identityPath(dir), func(w io.Writer) error { return json.NewEncoder(w).Encode(id) })
}

// nextStart returns the identity for this start, with the next epoch and a new run, but does not store it.
//
// It returns an error if the directory is banned. If a banned copy could start again, it would get the higher
// epoch, and the original and the copy would displace each other in turn.
func nextStart(dir string) (identity, error) {
	id, _, err := readIdentity(dir)
	if err != nil {
		return id, err
	}
	if id.isBanned() {
		return id, errors.New(id.Banned)
	}
	id.Banned = ""
	id.Epoch++
	id.Run = rand.Text()
	return id, nil
}

// checkStandalone returns an error if dir belongs to a member of a cluster.
func checkStandalone(dir string) error {
	member, err := IsMember(dir)
	if member {
		return fmt.Errorf("%s belongs to a member of a cluster: start the server with cluster-listen", dir)
	}
	return err
}

// IsMember reports whether the log in dir belongs to a member of a cluster. It reads no file, so a
// server may be running.
func IsMember(dir string) (bool, error) {
	member, err := exists(identityPath(dir))
	if member || err != nil {
		return member, err
	}
	return exists(filepath.Join(dir, logfile.JournalName))
}

// changeIdentity applies change to the identity and stores the result, if it differs.
func (c *cluster) changeIdentity(change func(*identity)) error {
	c.selfMu.Lock()
	defer c.selfMu.Unlock()
	self := *c.self.Load()
	change(&self)
	if self == *c.self.Load() {
		return nil
	}
	if err := self.write(c.cfg.Dir); err != nil {
		return err
	}
	if before := c.self.Swap(&self); before.Cluster != self.Cluster {
		c.peers.ClusterChanged()
	}
	return nil
}

// ban stops the member because its data directory must never be used in the cluster again,
// and stores the reason, so that later starts fail as well.
func (c *cluster) ban(reason string) {
	if err := c.changeIdentity(func(id *identity) { id.Banned = cmp.Or(id.Banned, reason) }); err != nil {
		c.log.Warn("the cluster refused this data directory, and the server cannot mark the directory as unusable. Do not start the server with it again", "err", err)
	}
	c.stop(errors.New(reason))
}

// greeting returns what this member announces when it connects.
func (c *cluster) greeting() peer.Identity {
	self := c.identity()
	self.Leader = c.directLeader()
	return self
}

// identity is like greeting, but leaves out the leader.
func (c *cluster) identity() peer.Identity {
	self := c.self.Load()
	return peer.Identity{Cluster: self.Cluster, ID: c.cfg.ID, Epoch: self.Epoch, Run: self.Run, Address: c.address}
}

// setClusterID stores the ID of the cluster that this member has joined.
func (c *cluster) setClusterID(cluster string) error {
	return c.changeIdentity(func(id *identity) { id.Cluster = cluster })
}

// Epoch returns the number of starts of this member of a cluster. It is known when the
// log is ready.
func (l *Log) Epoch() uint64 {
	if c := l.runningCluster(); c != nil {
		return c.identity().Epoch
	}
	return 0
}

// IsOpen reports whether this member has called [Log.OpenCluster], in this or an
// earlier run.
func (l *Log) IsOpen() bool {
	c := l.runningCluster()
	return c != nil && c.isOpen()
}

// OpenCluster allows other servers to join. The first member calls it when the log
// holds all data that the others need. On other members it has no effect.
func (l *Log) OpenCluster() error {
	c := l.runningCluster()
	if c == nil {
		return nil
	}
	return c.changeIdentity(func(id *identity) { id.Open = true })
}

// isOpen implements [Log.IsOpen].
func (c *cluster) isOpen() bool { return c.self.Load().Open }

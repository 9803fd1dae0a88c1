package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/frontend/udppush"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/monitoring/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// The types in this file implement interfaces that one component declares with the methods of
// another, so that neither imports the other.

// others returns the other members for components that ask them, or nil on a standalone server.
func (c *cores) others() members.Cluster {
	if !c.log.IsClustered() {
		return nil
	}
	return c.members
}

// room implements configs.Room.
type room struct {
	budget *budget.Budget
	log    *state.Log
}

// CheckMemory implements configs.Room.
func (r room) CheckMemory() error { return r.budget.CheckGrowth() }

// CheckDisk implements configs.Room.
func (r room) CheckDisk(size, snapshotSize int64) error { return r.log.CheckRoom(size, snapshotSize) }

// accountLog implements auth.Log.
type accountLog struct {
	*state.Log
	members *cluster.Membership
}

// Sync implements auth.Log.
func (l accountLog) Sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.ProposeTimeout)
	defer cancel()
	if err := l.Log.Sync(ctx); err != nil {
		return l.Unavailable(err)
	}
	return nil
}

// SyncOthers implements auth.Log.
func (l accountLog) SyncOthers(ctx context.Context) { l.members.SyncOthers(ctx) }

// accountCluster implements auth.Cluster.
type accountCluster struct {
	members.Cluster
	log *state.Log
}

// CheckCommand implements auth.Cluster.
func (c accountCluster) CheckCommand(name string) error { return c.log.CheckCommand(name) }

// LeaderTerm implements auth.Cluster.
func (c accountCluster) LeaderTerm() uint64 { return c.log.LeaderTerm() }

// ProposeInTerm implements auth.Cluster.
func (c accountCluster) ProposeInTerm(ctx context.Context, term uint64, data []byte) (any, error) {
	return c.log.ProposeInTerm(ctx, term, data)
}

// udpPushes shows the UDP sender to the HTTP front-ends.
type udpPushes struct{ *udppush.Sender }

// admit decides whether pushes may be sent to the address in a look-up.
func (u udpPushes) admit(r values.PacketRequest) values.PacketVerdict {
	return values.PacketVerdict(u.Admission().Decide(udppush.Request(r)))
}

// PushState implements v1.PushCounter.
func (u udpPushes) PushState(maxUnacked int) v1.PushState { return v1.PushState(u.State(maxUnacked)) }

// ResetPushState implements v1.PushCounter.
func (u udpPushes) ResetPushState() { u.Reset() }

// probeTimer provides the response times of health probes.
type probeTimer struct{ checker *health.Checker }

// ProbeTime implements v1.ProbeTimer.
func (t probeTimer) ProbeTime(key registry.ServiceKey, cluster string) v1.ProbeTime {
	rt := t.checker.RT(key, cluster)
	return v1.ProbeTime{Best: rt.BestMillis, Worst: rt.WorstMillis, Normalized: rt.NormalizedMillis}
}

// grpcClients implements cluster.Clients.
type grpcClients struct{ *grpcapi.API }

// HandOver implements cluster.Clients.
func (c grpcClients) HandOver(ctx context.Context, h cluster.Handover) int {
	return c.API.HandOver(ctx, grpcapi.Handover(h))
}

// hostLoad provides the load of the machine.
type hostLoad struct{ reader *metrics.HostLoad }

// Load implements v1.LoadReader.
func (m hostLoad) Load() v1.HostLoad { return v1.HostLoad(m.reader.Load()) }

// numbers returns the load as plain numbers.
func (m hostLoad) numbers() (cpu, average, memory float64) {
	l := m.Load()
	return l.CPU, l.Average, l.Memory
}

// dnsRegistry provides the services for DNS answers.
type dnsRegistry struct{ *naming.Core }

// Services implements dnsapi.Registry.
func (r dnsRegistry) Services(namespace string) []registry.ServiceKey {
	keys, _ := r.Core.Services(namespace, "", 0, -1)
	return keys
}

// nodeBalancer implements [modern.Balancer].
type nodeBalancer struct{ *cluster.Node }

// Loads implements [modern.Balancer].
func (b nodeBalancer) Loads(ctx context.Context) (list []modern.ServerLoad) {
	for _, l := range b.Node.Loads(ctx) {
		list = append(list, modern.ServerLoad{Address: l.Server, Connections: l.Clients, CPU: l.CPU, Average: l.Load})
	}
	return list
}

// durableData implements ops.Durable with the log.
type durableData struct {
	log     *state.Log
	backups *backups.Scheduler
}

// catchUp waits until this member has all acknowledged changes. Without a leader it gives up after
// a few seconds, because a copy of the last member that runs is worth most then.
func (b durableData) catchUp() { _ = b.log.Sync(context.Background()) }

// Backup implements ops.Durable.
func (b durableData) Backup(w io.Writer) (opsv1.BackupInfo, error) {
	b.catchUp()
	info, err := b.log.Backup(w)
	return wireBackup(info), err
}

// Restore implements ops.Durable.
func (b durableData) Restore(r io.Reader) (made opsv1.BackupInfo, err error) {
	restored, err := b.log.Restore(r)
	switch {
	case errors.Is(err, state.ErrClustered):
		return made, ops.ErrCluster
	case errors.Is(err, consensus.ErrBadBackup):
		return made, &ops.InvalidBackupError{Err: err}
	case errors.Is(err, consensus.ErrUncertain):
		return made, &ops.UncertainRestoreError{Replaced: restored.Replaced}
	case err != nil:
		return made, err
	}
	made = wireBackup(restored.BackupInfo)
	made.Replaced = restored.Replaced
	made.Kept = strings.Join(restored.Kept, " ")
	if err := b.backups.Restored(context.Background()); err != nil {
		return made, fmt.Errorf("%w: %w", ops.ErrStillHeld, err)
	}
	return made, nil
}

// Export implements ops.Durable.
func (b durableData) Export(w io.Writer) error {
	b.catchUp()
	return b.log.Export(w)
}

func wireBackup(i consensus.BackupInfo) opsv1.BackupInfo {
	return opsv1.BackupInfo{Index: i.Index, ID: i.ID, Time: i.Time.UnixMilli()}
}

// configLog implements configs.Log. Reads of configurations need not wait for this member's own commands, of which
// there are always some while clients register. The log compares each write with the current version.
type configLog struct{ *state.Log }

// checkMembers is CheckCommand for an error that people read. It names the member, but not the command of the log.
func (l configLog) checkMembers(name string) error {
	err := l.CheckCommand(name)
	if unknown, ok := errors.AsType[*consensus.UnknownCommandError](err); ok {
		return fmt.Errorf("member %s at %s runs an older version; upgrade or remove that member", unknown.Member.ID, unknown.Member.Address)
	}
	return err
}

// Sync implements configs.Log.
func (l configLog) Sync(ctx context.Context) error { return l.SyncRead(ctx) }

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// checkBackups reports the age of the last good backup, and backups that are missing or unencrypted.
func (d *doctor) checkBackups(ctx context.Context) []finding {
	var status opsv1.BackupStatus
	err := d.Get(ctx, "/backups/status", url.Values{"compare": {"true"}}, &status)
	if err != nil {
		return []finding{unknown("%v", err)}
	}
	found := backupFindings(&status)
	if status.Bucket || status.Encrypted || status.State == opsv1.BackupsOff {
		return found
	}
	var health opsv1.ConfigHealth
	if err := d.Get(ctx, "/configs/health", nil, &health); err != nil {
		return append(found, unknown("%v", err))
	}
	if health.SealingKeys == 0 {
		return found
	}
	return append(found, action("Create a key with age-keygen, and start every server with --backup-recipient.",
		"the backups are not encrypted. Anyone who can read %s can open all sealed values", status.Location))
}

func backupFindings(s *opsv1.BackupStatus) []finding {
	seconds := func(millis int64) time.Duration { return (time.Duration(millis) * time.Millisecond).Round(time.Second) }
	last := "no good backup is known"
	if s.Last != nil {
		last = fmt.Sprintf("the last good backup is %v old", seconds(s.AgeMillis))
	}
	advice := "Check the location, its free space and the credentials. Until backups work again, use `rollcall backup FILE`."
	var found finding
	switch {
	case s.State == opsv1.BackupsOff:
		found = note("Start every server with --backup-to FOLDER or --backup-to s3://BUCKET/PREFIX.", "no backups are scheduled")
	case s.State == opsv1.BackupsFailing, s.State == opsv1.BackupsOld:
		found = summary(action(cmp.Or(s.Advice, advice), "%s, and new backups are not being written: %s", last, cmp.Or(s.Error, "the next backup is overdue")))
	case s.State != opsv1.BackupsOK && s.Error != "":
		found = action(advice, "the last backup cannot be confirmed: %s", s.Error)
	case s.State != opsv1.BackupsOK:
		found = unknown("%s. The leader has not reported whether the backups in %s include the latest changes", last, s.Location)
	case s.WaitingMillis > 0:
		found = fine("%s (in %s). Newer changes will be backed up within %v", last, s.Location, seconds(s.IntervalMillis))
	default:
		found = fine("%s (in %s) and has all changes", last, s.Location)
	}
	if s.SameDisk && s.State == opsv1.BackupsOK {
		found = action("Mount the share, or set --backup-to to a bucket or a network folder.",
			"%s. That folder is on the same file system as the data directory, so one disk failure would destroy both", found.Text)
	}
	if !s.Bucket || s.Encrypted {
		return []finding{found}
	}
	return []finding{found, action("Create a key with age-keygen, and start every server with --backup-recipient.",
		"the backups are not encrypted. Anyone who can read %s gets all configurations and can act as an administrator", s.Location)}
}

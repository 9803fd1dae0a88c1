package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backups/start"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// A doubt is a question about the data or its backups that only an operator can answer. One confirmation
// ends all doubts: it keeps the present data, and begins a new line that replaces the doubtful ones.

// leaderProgress returns what the leader knows about the line of a place.
func (s *Scheduler) leaderProgress(ctx context.Context, p *place) progress {
	leader := s.currentProgress()
	if !s.deps.Log.IsLeader() {
		if fresh, err := s.askLeader(ctx); err == nil {
			leader = fresh
		}
	}
	if leader.Line != p.Line.ID { // a confirmation has just ended those doubts
		return progress{}
	}
	return leader
}

// AwaitsPlain reports whether backups fail until an operator allows unencrypted ones.
func (s *Scheduler) AwaitsPlain(ctx context.Context) bool {
	return strings.Contains(s.leaderProgress(ctx, s.currentPlace()).Failure, lacksRecipient) // a leader of v1.4 sends only the text
}

// doubts returns sentences about the open doubts, and the backups that they concern.
func (s *Scheduler) doubts(ctx context.Context, p *place) (sentences []string, others []start.Backup) {
	leader := s.leaderProgress(ctx, p)
	if step, holds := s.Holding(); holds {
		words := step.Words()
		sentences = append(sentences, words.Summary.EN, words.Cause.EN, step.Backups[0].RestoreAdvice(step.Clustered).EN)
		others = append(others, step.Backups...)
	}
	for _, clone := range []*start.Backup{p.Line.Clone, leader.Clone} {
		if clone != nil {
			sentences = append(sentences, conflictSummary().EN, clone.Describe().EN, s.conflictAdvice(clone).EN)
			others = append(others, *clone)
		}
	}
	if leader.FolderLost {
		sentences = append(sentences, problem.Sentence(leader.Failure))
	}
	if leader.Obstacle != nil && len(leader.Obstacle.Rivals) > 0 {
		sentences = append(sentences, leader.Obstacle.Cause.EN)
		others = append(others, leader.Obstacle.Rivals...)
	}
	return sentences, others
}

// Doubt describes both sides of the open doubts, or returns "" if there are none. accept ends them, and
// returns the ID of the new line. found has the objections to that.
func (s *Scheduler) Doubt(ctx context.Context) (description string, found []confirm.Objection, accept func(context.Context, command.Cause) (string, error)) {
	p := s.currentPlace()
	sentences, others := s.doubts(ctx, p)
	if len(sentences) == 0 {
		return "", nil, nil
	}
	configs, changed := s.deps.Data.Present()
	own := fmt.Sprintf("This server is %s (configurations: %d", s.deps.Host(), configs)
	if !changed.IsZero() {
		own += ", last changed at " + changed.UTC().Format(time.RFC3339)
	}
	lines := []string{s.lineID(p)}
	for _, b := range others {
		lines = append(lines, b.Line)
	}
	slices.Sort(lines)
	sentences = append(sentences, own+").", fmt.Sprintf("If you confirm, this server keeps its data and writes backups under a new cluster ID. "+
		"The backups of %s are kept, but a restore uses them only if you specify their cluster ID.", strings.Join(slices.Compact(lines), " and ")))
	if _, holds := s.Holding(); holds {
		sentences = append(sentences, "Running applications then receive this server's configurations, and so do applications that connect later:")
		sentences = append(sentences, s.deps.DescribeEndOfHold(ctx)...)
	}
	accept = func(ctx context.Context, cause command.Cause) (string, error) { return s.accept(ctx, others, cause) }
	return strings.Join(sentences, "\n"), objections(p, others), accept
}

// objections returns those to keeping the present data of a server with doubts about other backups, or else about its folder.
func objections(p *place, others []start.Backup) (found []confirm.Objection) {
	for _, b := range others {
		why := fmt.Sprintf("this server would keep its own data, and restores would ignore the backup of %s from %s", b.Line, b.Time.UTC().Format(time.RFC3339))
		found = append(found, confirm.Objection{Kind: confirm.BackupConflict, Subject: fmt.Sprintf("%s@%d", b.Line, b.Number), Why: phrase.Plain(why)})
	}
	if len(found) == 0 {
		why := "backups would be written to " + p.To + " without the share or the backups that it had"
		found = append(found, confirm.Objection{Kind: confirm.BackupConflict, Subject: p.To, Why: phrase.Plain(why)})
	}
	return found
}

// accept begins a line that replaces the present one and those of others. It works while the location is down.
func (s *Scheduler) accept(ctx context.Context, others []start.Backup, cause command.Cause) (line string, err error) {
	p := s.currentPlace()
	numbers := map[string]int64{s.lineID(p): s.readLastNumber().Number}
	for _, b := range others {
		numbers[b.Line] = max(numbers[b.Line], b.Number)
	}
	var l listing
	if p.store != nil { // a copy may have written more since it was noticed
		listCtx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		l, _ = readListing(listCtx, p.store) // empty after an error
	}
	next := s.nextLine(p)
	for id, number := range numbers {
		next.Replaces[id] = max(number, l.lastNumbers[id])
	}
	if err := s.leaveLine(ctx, p, next, cause, "the server keeps its own data; new backups use the cluster ID "+next.ID); err != nil {
		return "", err
	}
	s.log.Warn("the server keeps its own data instead of a backup; new backups use a new cluster ID", "id", next.ID, "before", next.previous())
	return next.ID, nil
}

// InDoubt reports whether this server holds, or is in a conflict with the backups. Its data may then be the wrong one.
func (s *Scheduler) InDoubt() bool {
	return len(s.doubtProblems(s.currentPlace(), s.currentProgress())) > 0
}

// Restored must be called after the restore of a running server. That ends a hold.
func (s *Scheduler) Restored(ctx context.Context) error {
	step, holds := s.Holding()
	if !holds {
		return nil
	}
	_, err := s.accept(ctx, step.Backups, ownCause())
	return err
}

// The subjects of the problems about a hold and a clone.
const (
	holdSubject     = "data"
	conflictSubject = "backups"
)

// EndedByRestore returns the problems whose advice is a restore into empty directories. The restored server
// cannot know whether they were open.
func EndedByRestore(summary problem.Text, now time.Time) []*problem.Problem {
	return []*problem.Problem{
		{Kind: opsv1.KindServerHolding, Subject: holdSubject, Severity: problem.Critical, Since: now, Summary: summary},
		{Kind: opsv1.KindBackupConflict, Subject: conflictSubject, Severity: problem.Critical, Since: now, Summary: summary},
	}
}

// doubtProblems returns the problems of a server that holds, or that has a clone.
func (s *Scheduler) doubtProblems(p *place, state progress) (list []problem.Problem) {
	if step, holds := s.Holding(); holds {
		words := step.Words()
		first := start.ConfirmCommand // no single command restores a cluster, and this one prints the steps
		if !step.Clustered && p.Enabled() {
			first = step.Backups[0].RestoreCommand(p.To)
		}
		list = append(list, problem.Problem{
			Kind: opsv1.KindServerHolding, Subject: holdSubject, Severity: problem.Critical,
			Summary: words.Summary, Cause: words.Cause, Advice: words.Advice, Command: first,
		})
	}
	clone := p.Line.Clone
	if clone == nil {
		clone = state.Clone
	}
	if clone != nil {
		list = append(list, problem.Problem{
			Kind: opsv1.KindBackupConflict, Subject: conflictSubject, Severity: problem.Critical, Summary: conflictSummary(),
			Cause:   problem.Join(clone.Describe(), problem.Textf("This server is %s.", "本服务端是 %s。", s.deps.Host())),
			Advice:  s.conflictAdvice(clone),
			Command: start.ConfirmCommand,
		})
	}
	return list
}

func conflictSummary() problem.Text {
	return problem.Textf("Another copy of this server has written backups: either this machine was reverted to a snapshot, or it has a clone.",
		"本服务端的另一个副本写入过备份：本机被回滚到了快照，或者存在克隆机。")
}

// conflictAdvice names both causes. A snapshot that includes the memory resumes without a start, so the server
// cannot tell its own lost backups from those of a clone.
func (s *Scheduler) conflictAdvice(other *start.Backup) problem.Text {
	clustered := s.deps.Others != nil
	advice := problem.Join(
		problem.Textf("If a snapshot was reverted, applications are getting old configurations.", "如果回滚了快照，应用正在获取旧的配置。"),
		other.RestoreAdvice(clustered))
	if !clustered {
		advice = problem.Join(advice, problem.Textf("Then run `%s`.", "然后运行 `%s`。", start.ConfirmCommand))
	}
	return problem.Join(advice, problem.Textf(
		"If there is a clone, do not restore. Stop the clone, or restart it with --backup-to off --notify-off. Then run `%s` on the original server.",
		"如果存在克隆机，请不要恢复：停止克隆机，或用 --backup-to off --notify-off 重启它，再在原服务端上运行 `%s`。", start.ConfirmCommand))
}

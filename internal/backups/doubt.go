package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/start"
)

// A doubt is a question about the data or its backups that only an operator can answer. One confirmation
// ends all doubts: it keeps the present data, and begins a new line that replaces the doubtful ones.

// doubts returns sentences about the open doubts, and the backups that they concern.
func (s *Scheduler) doubts(ctx context.Context, p *place) (sentences []string, others []start.Backup) {
	leader := s.currentProgress()
	if !s.deps.Log.IsLeader() {
		if fresh, err := s.askLeader(ctx); err == nil {
			leader = fresh
		}
	}
	if leader.Line != p.Line.ID { // a confirmation has just ended those doubts
		leader = progress{}
	}
	if step, holds := s.Holding(); holds {
		words := step.Words()
		sentences = append(sentences, words.Summary.EN, words.Cause.EN)
		others = append(others, step.Backups...)
	}
	for _, clone := range []*start.Backup{p.Line.Clone, leader.Clone} {
		if clone != nil {
			sentences = append(sentences, conflictSummary().EN, clone.Describe().EN)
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
// returns the ID of the new line.
func (s *Scheduler) Doubt(ctx context.Context) (description string, accept func(context.Context, command.Cause) (string, error)) {
	p := s.currentPlace()
	sentences, others := s.doubts(ctx, p)
	if len(sentences) == 0 {
		return "", nil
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
	effect := fmt.Sprintf("A confirmation keeps the data of this server, and writes its backups under a new ID. "+
		"The backups of %s stay, but are then restored only with --restore-cluster.", strings.Join(slices.Compact(lines), " and "))
	accept = func(ctx context.Context, cause command.Cause) (string, error) { return s.accept(ctx, others, cause) }
	return strings.Join(append(sentences, own+").", effect), "\n"), accept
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
	if err := s.leaveLine(ctx, p, next, cause, "the present data is confirmed, and its backups go on as the cluster "+next.ID); err != nil {
		return "", err
	}
	s.log.Warn("the present data is confirmed, and its backups go on under a new ID", "id", next.ID, "before", next.previous())
	return next.ID, nil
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

// doubtProblems returns the problems of a server that holds, or that has a clone.
func (s *Scheduler) doubtProblems(p *place, state progress) (list []problem.Problem) {
	if step, holds := s.Holding(); holds {
		words := step.Words()
		list = append(list, problem.Problem{
			Kind: opsv1.KindServerHolding, Subject: "data", Severity: problem.Critical,
			Summary: words.Summary, Cause: words.Cause, Advice: words.Advice, Command: start.ConfirmCommand,
		})
	}
	clone := p.Line.Clone
	if clone == nil {
		clone = state.Clone
	}
	if clone != nil {
		list = append(list, problem.Problem{
			Kind: opsv1.KindBackupConflict, Subject: "backups", Severity: problem.Critical, Summary: conflictSummary(),
			Cause: problem.Join(clone.Describe(), problem.Textf("This server is %s.", "本服务端是 %s。", s.deps.Host())),
			Advice: problem.Textf("The backups of the two are kept apart, but a restore cannot tell which is the original. "+
				"Stop the copy, or give it another backup-to. Then run `%s --yes` at the original.",
				"两者的备份已分开保存，但恢复时无法判断哪个是原件。请停止副本，或为它指定其他 backup-to。然后在原服务端上运行 `%s --yes`。", start.ConfirmCommand),
			Command: start.ConfirmCommand,
		})
	}
	return list
}

func conflictSummary() problem.Text {
	return problem.Textf("Another server, such as a clone, has written backups as this one.", "另一个服务端（例如克隆机）以本服务端的身份写入了备份。")
}

package start

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Prediction is what one member would do at a start without data.
type Prediction struct {
	// Host names the member.
	Host string `json:"host"`
	// Step is nil if the member does not have restore-if-empty.
	Step *Step `json:"step,omitempty"`
	// Expect is its value of bootstrap-expect.
	Expect int `json:"expect,omitempty"`
	// IsScaled is its [Settings].IsScaled. Expect may then be outdated.
	IsScaled bool `json:"scaled,omitempty"`
}

// Obstacle says why restore-if-empty would not bring a cluster back.
type Obstacle struct {
	Cause  problem.Text `json:"cause"`
	Advice problem.Text `json:"advice"`
	// Rivals has the other lines that are in the way. A confirmation sets them aside.
	Rivals []Backup `json:"rivals,omitempty"`
}

// Rehearse returns why the members would not restore their line after the loss of all disks. It returns nil
// if they would, or if none has restore-if-empty. Any founder may be the one that loads the backup, so each
// has to be able to.
func Rehearse(line, site string, members []Prediction) *Obstacle {
	wanted := false
	restores := false
	for _, m := range members {
		if m.Step == nil {
			continue
		}
		wanted = true
		if obstacle := m.obstacle(line, site); obstacle != nil {
			return obstacle
		}
		hasFounders := m.IsScaled || countExpecting(members, m.Expect) >= m.Expect
		restores = restores || m.Step.Action == Restore && hasFounders
	}
	if !wanted || restores {
		return nil
	}
	return &Obstacle{
		Cause: problem.Textf("With empty disks, all members would wait to join an existing cluster, and none would load the backup.", "所有节点都会等待加入集群，没有节点会加载备份。"),
		Advice: problem.Textf("Give all members the same --join list, and --bootstrap-expect %d.",
			"请为所有节点配置相同的 --join 列表和 --bootstrap-expect %d。", len(members)),
	}
}

func countExpecting(members []Prediction, expect int) (n int) {
	for _, m := range members {
		if m.Expect == expect {
			n++
		}
	}
	return n
}

// obstacle returns nil if the member would restore the line, or leave that to the others.
func (m Prediction) obstacle(line, site string) *Obstacle {
	step := *m.Step
	isOwn := func(b Backup) bool { return b.Line == line }
	if step.Action == Join || step.Action == Restore && slices.ContainsFunc(step.Backups, isOwn) {
		return nil
	}
	words := step.Words()
	outcome := problem.Textf("wait, because it has no data and %s", "等待，因为它没有数据，且%s", step.Reason.clause())
	switch step.Action {
	case Found:
		outcome = problem.Textf("start empty", "从空数据启动")
	case Restore:
		outcome = problem.Textf("restore another cluster's backup", "恢复另一个集群")
	case Serve, Join, Hold, Wait:
	}
	obstacle := &Obstacle{Cause: problem.Join(problem.Textf("With an empty disk, %s would %s.", "磁盘为空时，%s 会%s。", m.Host, outcome), words.Cause)}
	switch {
	case step.Reason == SeveralLines, step.Action == Restore:
		obstacle.Rivals = filter(step.Backups, func(b Backup) bool { return !isOwn(b) && !b.isOfOtherSite(Settings{Site: site}) })
		obstacle.Advice = problem.Textf("Another server has written backups to this location. Stop that server, or change its backup-to. "+
			"Then run `%s` here, so that restores ignore that server's backups.",
			"另一个服务端向该位置写入过备份。请停止它或为它指定其他 backup-to。然后在本服务端运行 `%s`，之后的恢复会忽略它的备份。", ConfirmCommand)
	case step.Reason == WrongKey:
		obstacle.Advice = words.Advice
	default:
		obstacle.Advice = problem.Textf("Check the settings backup-to, site and start-empty on that server.", "请检查该服务端的 backup-to、site 和 start-empty。")
	}
	return obstacle
}

package start

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// ConfirmCommand shows a doubt about the data or its backups, and says how to end it.
const ConfirmCommand = "rollcall settings apply"

// Words explain a step. The log, the probes, notifications and commands all use them.
type Words struct {
	// Summary and Advice name no location or host, so anybody may read them.
	Summary, Cause, Advice problem.Text
}

// String returns all sentences in English.
func (w Words) String() string { return problem.Join(w.Summary, w.Cause, w.Advice).EN }

// Words explains the step.
func (s Step) Words() Words {
	switch s.Action {
	case Serve:
		words := Words{Summary: problem.Textf("The server starts with its existing data.", "服务端使用自己的数据提供服务。")}
		if s.Detail != "" {
			words.Cause = problem.Textf("The server cannot check whether the backups are newer than its data: %s.", "无法确定备份是否更新：%s。", s.Detail)
		}
		return words
	case Join:
		return s.joinWords()
	case Found:
		return Words{Summary: problem.Textf("The server starts without data.", "服务端从空数据启动。")}
	case Restore:
		return Words{Summary: problem.Textf("The server restores a backup.", "服务端将恢复一份备份。"), Cause: s.cause()}
	case Hold:
		return Words{
			Summary: problem.Textf("The server is on hold, because its data is older than its backups.", "服务端处于保持状态，因为它的数据比备份更旧。"),
			Cause:   s.cause(),
			Advice:  s.holdAdvice(),
		}
	case Wait:
	}
	summary := problem.Textf("The server waits, because it has no data and %s.", "服务端正在等待，因为它没有数据，且%s。", s.Reason.clause())
	return Words{Summary: summary, Cause: s.cause(), Advice: s.waitAdvice()}
}

func (s Step) holdAdvice() problem.Text {
	return problem.Join(
		problem.Textf("Configurations are read-only, listeners are not notified, and no backups are written.", "配置为只读，不通知监听者，也不写入备份。"),
		problem.Textf("Applications that start or read now get the old versions.", "此时启动或读取配置的应用会得到旧版本。"),
		s.Backups[0].RestoreAdvice(s.Clustered),
		problem.Textf("If a clone wrote that backup, or you want the older data, run `%s` instead. That command shows which configurations running applications would lose.",
			"如果该备份由克隆机写入，或者需要较旧的数据，请改为运行 `%s`，它会显示运行中的应用将失去哪些配置。", ConfirmCommand))
}

// RestoreCommand returns the command that loads the backup from a location into a running standalone server.
func (b Backup) RestoreCommand(location string) string {
	flags := []string{"--cluster", b.Line}
	if b.Encrypted {
		flags = append(flags, "--identity", "KEYFILE")
	}
	return cmdline.Format("restore", flags, location)
}

// RestoreAdvice says how a running server or cluster gets the data of the backup.
func (b Backup) RestoreAdvice(clustered bool) problem.Text {
	flags := "--restore LOCATION --restore-cluster " + b.Line
	names := problem.Textf("LOCATION is the value of --backup-to.", "LOCATION 是 --backup-to 的值。")
	if b.Encrypted {
		flags += " --restore-identity KEYFILE"
		names = problem.Textf("LOCATION is the value of --backup-to, and KEYFILE has the private key.", "LOCATION 是 --backup-to 的值，KEYFILE 是私钥文件。")
	}
	if clustered {
		return problem.Join(problem.Textf("To restore the newer data, stop all members, move their data directories away, "+
			"and start the members with their usual settings and `%s`.",
			"要恢复较新的数据，请停止所有节点，移走它们的数据目录，再用平时的参数加上 `%s` 启动。", flags), names)
	}
	return problem.Join(problem.Textf("To restore the newer data, run `%s`.", "要恢复较新的数据，请运行 `%s`。", b.RestoreCommand("LOCATION")), names)
}

// needsKey reports whether a backup of the step is encrypted.
func (s Step) needsKey() bool {
	return slices.ContainsFunc(s.Backups, func(b Backup) bool { return b.Encrypted })
}

func (s Step) joinWords() Words {
	if s.HasData {
		return Words{Summary: problem.Textf("The server rejoins its cluster with its own data.", "服务端将使用自己的数据重新加入集群。")}
	}
	words := Words{Summary: problem.Textf("The server joins its cluster, and copies the data from the other members.", "服务端将加入集群，并从集群获取数据。"), Cause: s.cause()}
	if len(s.Backups) > 0 {
		words.Advice = problem.Textf("A joining server never restores a backup. If all members have lost their disks, start them with the same --join and --bootstrap-expect, and add --restore or --restore-if-empty.",
			"它不会自行恢复。如果所有节点都丢失了磁盘，请用相同的 --join、--bootstrap-expect 以及 --restore 或 --restore-if-empty 启动所有节点。")
	}
	return words
}

// clause completes the sentence "The server waits, because it has no data and".
func (r Reason) clause() problem.Text {
	switch r {
	case Unreadable:
		return problem.Textf("backup-to cannot be read", "无法读取 backup-to")
	case OtherSite:
		return problem.Textf("the backups in backup-to are not labelled with this server's site", "备份记录的不是本站点")
	case SeveralLines:
		return problem.Textf("backup-to has backups of several clusters for this site", "本站点有多个集群的备份")
	case NeedsCluster:
		return problem.Textf("is standalone, but the backups come from a cluster", "它是单机服务端，而备份属于一个集群")
	case Damaged:
		return problem.Textf("the newest backup is damaged", "最新的备份已损坏")
	case WrongKey:
		return problem.Textf("restore-identity does not decrypt the newest backup", "无法用 restore-identity 解密最新的备份")
	case OtherMember:
		return problem.Textf("another member is blocking the start of the cluster", "另一个节点阻止了集群启动")
	case BackupsExist:
	}
	return problem.Textf("backups exist in the backup-to location", "已有备份存在")
}

// maxNamed limits the backups that a text describes.
const maxNamed = 5

func (s Step) cause() (cause problem.Text) {
	if s.Detail != "" {
		cause = problem.Textf("The cause: %s.", "原因：%s。", strings.TrimSuffix(s.Detail, "."))
	}
	for _, b := range s.Backups[:min(len(s.Backups), maxNamed)] {
		cause = problem.Join(cause, b.Describe())
	}
	return cause
}

// Describe returns a sentence by which an operator recognizes the backup.
func (b Backup) Describe() problem.Text {
	if b.Damaged {
		return problem.Textf("The newest backup of the cluster %s is damaged or incomplete.", "集群 %s 的最新备份已损坏或不完整。", b.Line)
	}
	known := func(text string) problem.Text {
		if text == "" {
			return problem.Textf("unknown", "未知")
		}
		return problem.Untranslated(text)
	}
	return problem.Textf("The newest backup of the cluster %s is from %s (host %s, site %s, configurations: %d).",
		"集群 %s 的最新备份时间为 %s（主机 %s，站点 %s，配置数 %d）。", b.Line, b.Time.UTC().Format(time.RFC3339), known(b.Host), known(b.Site), b.Configs)
}

func (s Step) waitAdvice() problem.Text {
	var ids []string
	for _, b := range s.Backups {
		ids = append(ids, b.Line)
	}
	choice := ""
	switch {
	case len(ids) > 1:
		choice = " --restore-cluster ID"
	case len(ids) == 1 && s.Ambiguous:
		choice = " --restore-cluster " + ids[0]
	}
	if s.needsKey() {
		choice += " --restore-identity KEYFILE"
	}
	restore := problem.Textf("To restore the data, restart the server with --restore LOCATION%s, where LOCATION is the value of --backup-to.",
		"如需恢复，请用 --restore LOCATION%s 启动，其中 LOCATION 是 --backup-to 的值。", choice)
	begin := problem.Textf("To start without that data, use --start-empty %s. Running applications then lose their configurations.", "如需放弃这些数据，请用 --start-empty %s 启动；运行中的应用会因此失去配置。", strings.Join(ids, ","))
	switch s.Reason {
	case Unreadable:
		return problem.Textf("Mount the share, create the folder, or correct the bucket's address and credentials. The server retries automatically. "+
			"To start without data and backups, use --backup-to off. Running applications then lose their configurations.",
			"请挂载共享、创建目录，或修正存储桶的地址和凭据；服务端会自动重试。如需在没有数据和备份的情况下开始，请用 --backup-to off 启动；运行中的应用会因此失去配置。")
	case OtherMember:
		return problem.Textf("Give all members the same backup-to, site and restore settings, and follow the advice in that member's log.",
			"请为所有节点配置相同的 backup-to、site 和恢复参数，并按该节点日志中的建议处理。")
	case OtherSite:
		return problem.Join(problem.Textf("If this is a new site, start it with --follow, or give it a separate --backup-to location. If the backups belong to this site, check --site.",
			"新站点需要 --follow 或自己的 --backup-to。如果备份属于本站点，请检查 --site。"), restore, begin)
	case NeedsCluster:
		return problem.Join(problem.Textf("If the server should be a cluster member, add --cluster-listen and --join.", "如果它是集群节点，请加上 --cluster-listen 和 --join。"), restore, begin)
	case Damaged:
		return problem.Join(problem.Textf("`rollcall backups LOCATION` lists the earlier backups; choose one with --restore-time.",
			"`rollcall backups LOCATION` 会列出更早的备份；请用 --restore-time 选择一份。"), restore, begin)
	case WrongKey:
		return problem.Textf("Add the private key for one backup-recipient to the --restore-identity file. The server rereads that file automatically.",
			"请让 --restore-identity 指向含有某个 backup-recipient 私钥的文件。服务端会自动重新读取该文件。")
	case BackupsExist, SeveralLines:
	}
	return problem.Join(restore, begin)
}

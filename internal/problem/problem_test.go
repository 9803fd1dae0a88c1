package problem

import "testing"

func TestTextf(t *testing.T) {
	got := Textf("%d backups to %s failed: %s", "到 %[2]s 的 %[1]d 次备份失败：%[3]s", 3, "/backups", Text{EN: "disk full", ZH: "磁盘已满"})
	want := Text{EN: "3 backups to /backups failed: disk full", ZH: "到 /backups 的 3 次备份失败：磁盘已满"}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

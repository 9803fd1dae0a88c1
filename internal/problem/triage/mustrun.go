package triage

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// MustRun returns the marks that a user may read.
func (d *Desk) MustRun(user User) opsv1.MustRunList {
	list := opsv1.MustRunList{Marks: []opsv1.MustRun{}}
	for _, mark := range d.Marks.read().list {
		key := keyOf(mark.ApplicationName)
		mayRead := func(name string) bool { return allowsService(user.Rights, auth.Read, key, name) }
		if mayRead(key.Name) || slices.ContainsFunc(d.ServicesOf(key), mayRead) {
			list.Marks = append(list.Marks, mark)
		}
	}
	return list
}

// SetMustRun sets or removes the mark of an application, which need not exist. The user needs the permission to write
// all its services. Until those are known, the service with its name stands for them.
func (d *Desk) SetMustRun(ctx context.Context, user User, app opsv1.ApplicationName, mustRun bool) error {
	if err := cmp.Or(checkText("namespace", app.Namespace), checkText("group", app.Group), checkText("application", app.Application)); err != nil {
		return err
	}
	key := keyOf(app)
	if key.Name == "" || strings.Contains(key.String(), "*") {
		return invalid("application", phrase.New("must-run-unnamed", "specify one application in one namespace and group, without *",
			"请指定某个命名空间和分组中的一个应用，不能使用 *。"))
	}
	services := d.ServicesOf(key)
	if len(services) == 0 {
		services = []string{key.Name}
	}
	if slices.ContainsFunc(services, func(name string) bool { return !allowsService(user.Rights, auth.Write, key, name) }) {
		return auth.Refusal(auth.Forbidden, phrase.New("must-run-forbidden", "must-run needs write permission for all services of the application",
			"设置“必须运行”需要此应用所有服务的写权限。"))
	}
	e := markEntry{Name: commandUnmark, Time: d.Now().UnixMilli(), Cause: user.Cause, App: app}
	if mustRun {
		e.Name = commandMark
	}
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	if _, err := d.Log.Propose(ctx, data); err != nil {
		return err
	}
	d.Stored()
	return nil
}

func allowsService(rights *auth.Rights, action auth.Action, app application.Key, service string) bool {
	return rights.Allow(action, auth.Resource{Namespace: app.Namespace, Group: app.Group, Name: service})
}

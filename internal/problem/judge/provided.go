package judge

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
)

// providedService links an application to a service that it provides or has provided.
type providedService struct {
	Service string `json:"service"`
	// Departed is when a registration of the application has last left the service.
	Departed int64 `json:"departed,omitempty"`
	// IsDubbo is true if Dubbo has registered the service.
	IsDubbo bool `json:"dubbo,omitempty"`

	app     *app
	service *service
}

// provide returns the link of an application to a service, and creates the link and the application
// if necessary. It returns nil if there are too many applications.
func (j *Judge) provide(key application.Key, svc *service, at int64) *providedService {
	a := j.apps[key]
	if a == nil {
		if len(j.apps) >= maxApps {
			return nil
		}
		a = &app{Key: application.Key(svc.Key), LastGoodStart: at}
		if key.Name != svc.Key.Name {
			a.Key.Name = strings.Clone(key.Name) // it is part of the metadata
		}
		j.addApp(a)
	}
	if p := a.provided(svc); p != nil {
		return p
	}
	p := &providedService{Service: svc.Key.Name, app: a, service: svc}
	a.Provides = append(a.Provides, p)
	svc.providers = append(svc.providers, p)
	return p
}

// provided returns the link to a service, or nil.
func (a *app) provided(svc *service) *providedService {
	for _, p := range svc.providers {
		if p.app == a {
			return p
		}
	}
	return nil
}

// servicesSince returns the services that have lost a registration of the application since the departure first, or up
// to detectionTime before it. If there is none, it returns [app.mainService].
func (a *app) servicesSince(first *Departure) (names []string) {
	for _, p := range a.Provides {
		if p.Departed >= first.At-detectionTime {
			names = append(names, p.Service)
		}
	}
	if len(names) == 0 {
		return []string{a.mainService()}
	}
	return names
}

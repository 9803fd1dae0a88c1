package grpcapi

import "github.com/rollcall-registry/rollcall/api/grpcv2"

// Clients and frameworks request configurations even if the application has none, and after
// an unexpected answer they retry without pause or do not start. So Rollcall answers that
// there are no configurations and that none has changed. Attempts to write one fail.

// configQuery answers ConfigQueryRequest: the configuration does not exist. Clients return
// null to the application.
func (x *call) configQuery() error {
	if err := grpcv2.DecodeEmpty(x.Body); err != nil {
		return decoded(err)
	}
	x.refuse(grpcv2.CodeConfigNotFound, "config data not exist")
	return nil
}

// configListen answers ConfigBatchListenRequest: nothing has changed.
func (x *call) configListen() error {
	if err := grpcv2.DecodeEmpty(x.Body); err != nil {
		return decoded(err)
	}
	x.answer.Type = x.route.response
	x.answer.Buf = grpcv2.AppendNoChange(x.answer.Buf)
	return nil
}

// configWrite answers requests to publish or remove a configuration.
func (x *call) configWrite() error {
	if err := grpcv2.DecodeEmpty(x.Body); err != nil {
		return decoded(err)
	}
	x.refuse(grpcv2.CodeNotSupported, "Rollcall is a service registry and keeps no configurations")
	return nil
}

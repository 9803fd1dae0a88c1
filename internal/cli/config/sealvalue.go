package config

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textfile"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// printSealed prints a new value for a file in git. place is a key, or the sealed value that the new one replaces.
func (c *sealer) printSealed(ctx context.Context, key opsv1.ConfigKey, place, file string) error {
	request := opsv1.NewValue{Key: place}
	var err error
	if sealed.Has(place) {
		request, err = c.replacement(ctx, key, place)
	}
	if err != nil {
		return err
	}
	request.Value, err = readInput(ctx, c.session, file, func(in io.Reader) (string, error) { return textfile.ReadSecretFrom(in, fileName(file)) })
	if err != nil {
		return err
	}
	answer, err := c.sealValue(ctx, key, request, false)
	if err != nil && strings.HasSuffix(err.Error(), syntax.ErrNoKeys.Error()) {
		return fmt.Errorf("%w; instead of a key, give the 'SEALED(…)' that the new value replaces", err)
	}
	if err != nil {
		return err
	}
	answer.Content = ""
	return c.print(answer, answer.Text+"\n")
}

// replacement returns the request for a value in the place of the sealed value in a text, which may have its quotes.
func (c *sealer) replacement(ctx context.Context, key opsv1.ConfigKey, text string) (request opsv1.NewValue, err error) {
	var config opsv1.Config
	if err := c.ask(ctx, "/config", keyQuery(key), &config); err != nil {
		return request, c.withNamesakes(ctx, err)
	}
	for v := range sealed.Values(config.Content) {
		if strings.Contains(text, config.Content[v.Start:v.End]) {
			return opsv1.NewValue{Content: config.Content, Type: config.Type, Range: &opsv1.ContentRange{Start: v.Start, End: v.End}}, nil
		}
	}
	return request, fmt.Errorf("version %d of %s does not have that sealed value; copy one from `rollcall config get`", config.Version, c.name(key))
}

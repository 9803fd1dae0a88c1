// Package sqldump reads configurations from a MySQL dump of a Nacos database, as mysqldump, Navicat
// and hand-written scripts spell it.
//
// Nothing is sent to a database. The reader follows the statements that fill the tables config_info,
// config_tags_relation and tenant_info, and passes over all others. A statement that could change one
// of these tables in a way that the reader does not know is an error. Parsers for all of MySQL would
// add several megabytes to the program, and keep whole statements in memory.
package sqldump

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Dump is the result of [Read].
type Dump struct {
	// Configs are in the order of the dump. Their names are valid and distinct, and their contents are
	// UTF-8 and not blank.
	Configs []Config
	// Namespaces has the rows of tenant_info, and then the other namespaces that Configs use. It does
	// not have the default namespace.
	Namespaces []Namespace
	// Skipped names the data that is not in Configs.
	Skipped []Skipped
	// Notes are doubts about the data that is in Configs.
	Notes []string
	// Incomplete is set if the dump has broken off; see [Options.AcceptIncomplete].
	Incomplete *IncompleteError
}

// Config is the publish of one row of config_info.
type Config struct {
	catalog.Change
	Line int // where the row begins
}

// Namespace is a row of tenant_info.
type Namespace struct{ ID, Name, Description string }

// Skipped is a row or table that was left out.
type Skipped struct{ Name, Reason string }

// Error says why a dump cannot be read. It never quotes a content.
type Error struct {
	Line   int
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

// ErrNoConfigs is returned for a dump without rows of config_info.
var ErrNoConfigs = errors.New("it has no rows of the table config_info; dump the database of Nacos with its data")

// Options says what [Read] takes from a dump.
type Options struct {
	// Namespace selects one namespace. If the dump has configurations in only one namespace, they move
	// to the selected one, like those of an archive. Group selects one group. The empty text selects all.
	Namespace, Group string
	// Prefer decides between two contents for one name. Without it, they cause a [TwinsError].
	Prefer Side
	// AcceptIncomplete returns an [IncompleteError] in [Dump.Incomplete], with what the dump has.
	AcceptIncomplete bool
}

// Read reads a dump, which may be compressed with gzip. It keeps at most [configs.MaxWriteSize] bytes
// in [configs.MaxChanges] rows of each table. Other tables, such as the history, can have any size.
func Read(r io.Reader, o Options) (*Dump, error) {
	text, err := unpack(r)
	if err != nil {
		return nil, err
	}
	p := newParser(text)
	if err := p.parse(); err != nil {
		return nil, err
	}
	return p.dump(o)
}

// dump converts the tables after the last statement.
func (p *parser) dump(o Options) (*Dump, error) {
	d := new(Dump)
	if err := p.incomplete(); err != nil {
		if !o.AcceptIncomplete {
			return nil, err
		}
		d.Incomplete = err
	}
	database, err := p.nacosDatabase()
	if err != nil {
		return nil, err
	}
	usedByNacos3 := servedByNacos3(p.table(database, configsTable).rows)
	tagRows := map[catalog.Key][]*row{}
	for _, r := range p.table(database, tagsTable).rows {
		tagRows[r.key()] = append(tagRows[r.key()], r)
	}
	rows, err := d.selectRows(p.table(database, configsTable).rows, o)
	if err != nil {
		return nil, err
	}
	if p.passedOver[aiTable] != "" {
		rows = d.withoutMCPServers(rows)
	}
	if usedByNacos3 {
		rows = d.withoutDeadRows(rows, o.Prefer)
	}
	rows, err = d.withoutTwins(rows, o.Prefer)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		var tags []string
		for _, tag := range tagRows[r.key()] {
			if !usedByNacos3 || tag.side() == r.side() {
				tags = append(tags, tag.values["tag_name"])
			}
		}
		d.addConfig(r, tags)
	}
	d.noteReadings(rows)
	d.addNamespaces(p.table(database, namespacesTable).rows)
	if o.Namespace != "" {
		d.moveTo(o.Namespace)
	}
	for _, name := range slices.Sorted(maps.Keys(p.passedOver)) {
		d.Skipped = append(d.Skipped, Skipped{"the table " + name, p.passedOver[name]})
	}
	return d, nil
}

// nacosDatabase returns the name of the only database with configurations.
func (p *parser) nacosDatabase() (string, error) {
	var found []*table
	for _, t := range p.tables {
		if t.name == configsTable && len(t.rows) > 0 {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b *table) int { return cmp.Compare(a.rows[0].line, b.rows[0].line) })
	switch len(found) {
	case 0:
		return "", ErrNoConfigs
	case 1:
		return found[0].database, nil
	}
	reason := fmt.Sprintf("the databases %.64q and %.64q both have configurations; dump only one of them", found[0].database, found[1].database)
	return "", &Error{found[1].rows[0].line, reason}
}

func (r *row) key() catalog.Key {
	return catalog.Key{Namespace: r.values["tenant_id"], Group: r.values["group_id"], DataID: r.values["data_id"]}.Canonical()
}

// given returns nil for a column that is empty or NULL.
func (r *row) given(column string) *string {
	if r.values[column] == "" {
		return nil
	}
	return new(r.values[column])
}

func (r *row) name() string { return fmt.Sprintf("%.300s (line %d)", r.key(), r.line) }

// whySkipped returns why a row of config_info is no configuration, or "".
func (r *row) whySkipped() string {
	if err := configs.CheckKey(r.key()); err != nil {
		return err.Error()
	}
	if strings.TrimSpace(r.values["content"]) == "" {
		return "it is empty"
	}
	return ""
}

// addConfig adds a row of config_info.
func (d *Dump) addConfig(r *row, tags []string) {
	if why := r.whySkipped(); why != "" {
		d.Skipped = append(d.Skipped, Skipped{r.name(), why})
		return
	}
	key := r.key()
	patch := catalog.Patch{
		Type: r.given("type"), App: r.given("app_name"), Description: r.given("c_desc"),
		Use: r.given("c_use"), Effect: r.given("effect"), Schema: r.given("c_schema"),
	}
	if patch.Type == nil || !configs.IsType(*patch.Type) {
		patch.Type = new(configs.TypeByEnding(key.DataID))
	}
	if len(tags) > 0 {
		slices.Sort(tags)
		patch.Tags = new(strings.Join(slices.Compact(tags), ","))
	}
	change := catalog.Change{Key: key, Content: r.values["content"], DataKey: r.values["encrypted_data_key"], Patch: patch}
	d.Configs = append(d.Configs, Config{change, r.line})
}

func (d *Dump) addNamespaces(rows []*row) {
	seen := map[string]bool{catalog.Key{}.Canonical().Namespace: true}
	add := func(n Namespace) {
		if !seen[n.ID] {
			seen[n.ID] = true
			n.Name = cmp.Or(n.Name, n.ID)
			d.Namespaces = append(d.Namespaces, n)
		}
	}
	for _, r := range rows {
		add(Namespace{r.key().Namespace, r.values["tenant_name"], r.values["tenant_desc"]})
	}
	for _, c := range d.Configs {
		add(Namespace{ID: c.Key.Namespace})
	}
}

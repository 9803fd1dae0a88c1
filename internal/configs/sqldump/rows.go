package sqldump

import (
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/configs"
)

// maxWork limits the time that UPDATE, DELETE and functions take in one dump, to a few seconds. The unit
// is one byte that is read or copied.
const (
	maxWork    = 2_000_000_000
	workPerRow = 200
)

// spend counts work, and reports whether the dump is still within maxWork.
func (p *parser) spend(work int64) bool {
	p.work += work
	if p.work > maxWork {
		p.refuse("the dump has too many statements that change rows; load it into MySQL and dump it again")
	}
	return p.err == nil
}

// keep counts bytes that the parser has stored or, if n is negative, released.
func (p *parser) keep(n int) {
	p.kept += n
	if p.kept > configs.MaxWriteSize {
		p.refuse("the dump has more than %d MiB of configurations, which is the limit for one import; dump fewer rows at a time with --where", configs.MaxWriteSize>>20)
	}
}

// store sets a column of a row.
func (p *parser) store(t *table, r *row, column string, v value) {
	optional := column == "id" || slices.Contains(t.hints, column)
	switch {
	case optional && (!v.known || v.text == "" || !utf8.ValidString(v.text)):
		delete(r.values, column) // the database would choose it
	case !optional && !t.keeps(column):
	case !v.known:
		p.refuse("the value of %s is computed in a way that is not supported; write it as a string literal", column)
	case !utf8.ValidString(v.text):
		p.refuse("the value of %s is not UTF-8. Convert the file to UTF-8 (it may be GBK), or dump again with --default-character-set=utf8mb4", column)
	default:
		p.keep(len(v.text) - len(r.values[column]))
		r.values[column] = v.text
	}
}

// assignment is COLUMN = EXPRESSION.
type assignment struct {
	column string
	value  expression
}

func (p *parser) assignments() (list []assignment) {
	for more := true; more && p.withinList(len(list)); more = p.accept(",") {
		column := p.column()
		p.expect("=")
		list = append(list, assignment{column, p.expression(0)})
	}
	return list
}

// assign changes a row. As in MySQL, each assignment sees the results of those before it.
func (p *parser) assign(t *table, s *scope, list []assignment) {
	for _, a := range list {
		if p.spend(workPerRow) {
			v := a.value(s)
			p.checkEscapes(t, v.written)
			p.store(t, s.row, a.column, v)
		}
	}
}

// insert reads INSERT and REPLACE.
func (p *parser) insert() {
	p.acceptAll("low_priority", "delayed", "high_priority")
	ignore := p.accept("ignore")
	p.accept("into")
	t, name := p.tableName()
	if t == nil {
		if why := whyPassedOver(name); why != "" {
			p.passedOver[name] = why
		}
		p.skipUnrelated()
		return
	}
	rows := p.newRows(t)
	var onDuplicate []assignment
	if p.accept("on") {
		p.expect("duplicate")
		p.expect("key")
		p.expect("update")
		onDuplicate = p.assignments()
	}
	for _, r := range rows {
		old := t.byKey[t.keyOf(r)]
		switch {
		case old == nil:
			t.rows = append(t.rows, r)
			t.byKey[t.keyOf(r)] = r
		case p.start.text == "replace":
			p.keep(-old.size())
			*old = *r
		case onDuplicate != nil:
			p.assign(t, &scope{table: t, row: old, inserted: r}, onDuplicate)
			p.keep(-r.size())
		case !ignore:
			p.fail(r.line, "this row of %s has the same unique key as the row in line %d; remove one of the rows", t.name, old.line)
		}
	}
}

// newRows reads the columns and values of an INSERT.
func (p *parser) newRows(t *table) (rows []*row) {
	if p.accept("set") {
		r := p.newRow(t, 0)
		p.assign(t, &scope{table: t, row: r}, p.assignments())
		return []*row{r}
	}
	columns := t.columns
	exact := t.declared
	if p.accept("(") {
		columns = nil
		exact = true
		for more := true; more && p.withinList(len(columns)); more = p.accept(",") {
			columns = append(columns, p.column())
		}
		p.expect(")")
	}
	if !p.accept("values", "value") {
		p.unexpected(`"VALUES"`)
	}
	for more := true; more; more = p.accept(",") {
		r := p.newRow(t, len(rows))
		count := p.values(t, r, columns)
		// Without a definition of the table, a shorter row is one of an older Nacos.
		if count > len(columns) || count < len(columns) && (exact || count <= slices.Index(columns, "tenant_id")) {
			p.fail(r.line, "this row of %s has %d values for %d columns; name the columns in the INSERT, or include the CREATE TABLE", t.name, count, len(columns))
		}
		rows = append(rows, r)
	}
	return rows
}

// newRow returns an empty row. pending is the number of rows that the statement already has.
func (p *parser) newRow(t *table, pending int) *row {
	if len(t.rows)+pending >= configs.MaxChanges {
		p.refuse("%s has more than %d rows, which is the limit for one import; dump fewer rows at a time with --where", t.name, configs.MaxChanges)
	}
	p.keep(rowOverhead)
	return &row{values: map[string]string{}, line: p.tok.line}
}

// rowOverhead counts for each row, so that tables of many databases stay within the limit together.
const rowOverhead = 200

// values reads a list of values into a row, and returns their number.
func (p *parser) values(t *table, r *row, columns []string) (count int) {
	p.expect("(")
	for more := true; more; more = p.accept(",") {
		v := p.expression(0)(nil)
		if count < len(columns) {
			p.store(t, r, columns[count], v)
			if columns[count] == "content" {
				r.written = v.written
			} else if t.keeps(columns[count]) {
				p.checkEscapes(t, v.written)
			}
		}
		count++
	}
	p.expect(")")
	p.confirmContent(t, r)
	return count
}

func (p *parser) update() {
	p.acceptAll("low_priority", "ignore")
	t, _ := p.tableName()
	if t == nil {
		p.skipUnrelated()
		return
	}
	p.expect("set")
	list := p.assignments()
	if !slices.ContainsFunc(list, func(a assignment) bool { return t.keeps(a.column) || a.column == "id" }) && p.at("where") {
		p.skipUnrelated()
		return
	}
	for r := range maps.Keys(p.where(t)) {
		p.assign(t, &scope{table: t, row: r}, list)
	}
	t.reindex()
}

// delete reads DELETE and TRUNCATE.
func (p *parser) delete() {
	p.acceptAll("low_priority", "quick", "ignore", "from", "table")
	t, _ := p.tableName()
	if t == nil {
		p.skipUnrelated()
		return
	}
	selected := p.where(t)
	for r := range selected {
		p.keep(-r.size())
	}
	t.rows = slices.DeleteFunc(t.rows, func(r *row) bool { return selected[r] })
	t.reindex()
}

// where reads an optional condition, and returns the rows that meet it. It knows comparisons with =
// and IN that are joined by AND.
func (p *parser) where(t *table) map[*row]bool {
	selected := map[*row]bool{}
	if !p.spend(int64(len(t.rows)) * workPerRow) {
		return nil
	}
	for _, r := range t.rows {
		selected[r] = true
	}
	for more := p.accept("where"); more; more = p.accept("and") {
		left := p.expression(0)
		candidates := p.candidates()
		maps.DeleteFunc(selected, func(r *row, _ bool) bool {
			if !p.spend(workPerRow) {
				return true
			}
			v := left(&scope{table: t, row: r})
			if !v.known {
				p.refuse("its WHERE clause needs a value that is not in the dump; select rows by data_id, group_id and tenant_id")
			}
			return !candidates[v.text]
		})
	}
	return selected
}

// candidates reads "= VALUE" or "IN (VALUE, …)".
func (p *parser) candidates() map[string]bool {
	found := map[string]bool{}
	add := func() {
		v := p.expression(0)(nil)
		if !v.known {
			p.refuse("its WHERE clause uses an expression that is not supported")
		}
		p.keep(len(v.text) + 1)
		found[v.text] = true
	}
	if !p.accept("in") {
		p.expect("=")
		add()
		return found
	}
	p.expect("(")
	for more := true; more && p.withinList(len(found)); more = p.accept(",") {
		add()
	}
	p.expect(")")
	return found
}

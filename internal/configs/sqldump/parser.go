package sqldump

import (
	"bufio"
	"io"
	"slices"
	"strings"
)

// Limits that no real dump reaches.
const (
	maxTables    = 1000 // of those that the reader follows, in all databases
	maxColumns   = 200
	maxVariables = 1000
)

// parser follows the statements of a dump. After an error all tokens are endOfInput, so its methods
// need not return errors.
type parser struct {
	lexer
	tok   token // the next token
	start token // the first token of the statement

	database   string // of the last USE
	tables     map[[2]string]*table
	variables  map[string]value
	passedOver map[string]string // tables with rows that are not imported, and the reasons
	kept       int               // bytes in rows and variables
	work       int64             // see [parser.spend]
}

func newParser(r io.Reader) *parser {
	return &parser{
		lexer:  lexer{in: bufio.NewReaderSize(r, 64<<10), line: 1, delimiter: ";"},
		tables: map[[2]string]*table{}, variables: map[string]value{}, passedOver: map[string]string{},
	}
}

func (p *parser) advance() { p.tok = p.next(false) }

// at reports whether the next token is one of some keywords or symbols.
func (p *parser) at(texts ...string) bool {
	return (p.tok.kind == word || p.tok.kind == symbol) && slices.Contains(texts, p.tok.text)
}

// accept consumes the next token if it is one of some keywords or symbols.
func (p *parser) accept(texts ...string) bool {
	found := p.at(texts...)
	if found {
		p.advance()
	}
	return found
}

// acceptAll consumes any number of some keywords.
func (p *parser) acceptAll(texts ...string) {
	for p.at(texts...) {
		p.advance()
	}
}

func (p *parser) expect(text string) {
	if !p.accept(text) {
		p.unexpected(`"` + strings.ToUpper(text) + `"`)
	}
}

func (p *parser) atEnd() bool { return p.tok.kind == endOfStatement || p.tok.kind == endOfInput }

// refuse records that the statement cannot be read.
func (p *parser) refuse(format string, args ...any) {
	args = append([]any{strings.ToUpper(p.start.text), p.start.line}, args...)
	p.fail(p.tok.line, "the %.20s that begins in line %d cannot be read: "+format, args...)
	p.tok = token{line: p.tok.line}
}

// unexpected refuses the statement because of the next token. It does not quote the token, which may be
// a piece of a content if a quotation mark is missing.
func (p *parser) unexpected(wanted string) {
	if p.tok.kind == endOfInput {
		p.refuse("the file ends where %s is expected; it may be incomplete", wanted)
		return
	}
	p.refuse("%s is expected here; correct the statement, or load the file into MySQL and dump it again", wanted)
}

// name consumes the name of a database, table or column.
func (p *parser) name() string {
	if p.tok.kind == literal || p.at("[") {
		p.refuse("%s", fromOtherDatabase)
		return ""
	}
	if p.tok.kind != word && p.tok.kind != quotedName {
		p.unexpected("a name in the syntax of MySQL")
		return ""
	}
	name := p.tok.text
	p.advance()
	return name
}

// table returns a table that the reader follows, or nil for other names.
func (p *parser) table(database, name string) *table {
	s, followed := schemaOf(name)
	key := [2]string{database, name}
	if followed && p.tables[key] == nil {
		p.tables[key] = &table{schema: s, database: database, name: name, byKey: map[string]*row{}}
	}
	return p.tables[key]
}

// tableName consumes a name, which may begin with a database. t is nil if the reader does not follow
// the table.
func (p *parser) tableName() (t *table, name string) {
	database := p.database
	inPublicSchema := p.at("public") && database != "public"
	name = p.name()
	if p.accept(".") {
		database = name
		name = p.name()
	}
	if len(p.tables) >= maxTables {
		p.refuse("the dump has too many databases")
	}
	t = p.table(database, name)
	if t != nil {
		t.inPublicSchema = inPublicSchema
	}
	return t, name
}

// parse reads all statements.
func (p *parser) parse() error {
	for {
		p.skipping = false
		p.tok = p.next(true)
		p.start = p.tok
		switch {
		case p.tok.kind == endOfInput:
			return p.err
		case p.at("delimiter"):
			p.setDelimiter()
		default:
			p.statement()
			if !p.atEnd() {
				p.unexpected("the end of the statement")
			}
			if p.tok.kind == endOfInput {
				p.noteMissingDelimiter()
			}
		}
	}
}

func (p *parser) setDelimiter() {
	fields := strings.Fields(p.restOfLine())
	if len(fields) == 0 {
		p.unexpected("a delimiter")
		return
	}
	p.delimiter = fields[0]
}

func (p *parser) statement() {
	switch {
	case p.at("use"):
		p.use()
	case p.accept("set"):
		p.set()
	case p.accept("insert", "replace"):
		p.insert()
	case p.accept("update"):
		p.update()
	case p.accept("delete", "truncate"):
		p.delete()
	case p.accept("create"):
		p.create()
	case p.accept("alter"):
		p.alter()
	case p.accept("drop"):
		p.drop()
	case p.at("source", "\\"):
		p.refuse("mysql client commands such as SOURCE are not supported; remove the line, or replace it with the SQL that it includes")
	case p.at("lock"):
		p.noteBracket()
		p.skipStatement()
	case p.at("unlock", "begin", "start", "commit"):
		p.noteBracket()
		p.skipUnrelated()
	case p.at("select", "show", "grant", "analyze", "optimize", "check", "flush"):
		p.skipStatement()
	default:
		p.skipUnrelated()
	}
}

// use reads USE, which the mysql client also accepts without a delimiter.
func (p *parser) use() {
	p.advance()
	line := p.line
	p.database = p.tok.text
	p.skipSpace(false)
	if p.line > line && !p.startsWith(p.delimiter) {
		p.tok = token{kind: endOfStatement}
		return
	}
	p.advance()
	p.skipUnrelated()
}

// skipStatement consumes the rest of a statement.
func (p *parser) skipStatement() {
	p.skipping = true
	for !p.atEnd() {
		p.advance()
	}
}

// skipUnrelated consumes the rest of a statement, and refuses the statement if it names the table of
// configurations. That also finds an INSERT after a missing delimiter, or in a procedure.
func (p *parser) skipUnrelated() {
	p.skipping = true
	for !p.atEnd() {
		if p.tok.kind != literal && p.tok.text == configsTable {
			p.refuse("it refers to the table %s in a way that is not supported, or a %s is missing before this line. Load the file into MySQL and dump it again", configsTable, p.delimiter)
		}
		p.advance()
	}
}

// skipItem consumes tokens up to the comma or closing parenthesis that ends an item of a list.
func (p *parser) skipItem() {
	for depth := 0; !p.atEnd() && (depth > 0 || !p.at(",", ")")); p.advance() {
		switch {
		case p.at("("):
			depth++
		case p.at(")"):
			depth--
		}
	}
}

// set reads the assignments of user variables, and the SQL mode.
func (p *parser) set() {
	for {
		isVariable := p.accept("@") && !p.accept("@")
		p.acceptAll("session", "local", ".")
		switch {
		case isVariable:
			p.setVariable()
		case p.accept("sql_mode"):
			p.acceptAll(":", "=")
			mode := strings.ToUpper(p.tok.text)
			p.noEscapes = strings.Contains(mode, "NO_BACKSLASH_ESCAPES")
			p.ansiQuotes = p.ansiQuotes || strings.Contains(mode, "ANSI") // a trigger has its own mode, but the dump goes on in ANSI
		case p.accept("time_zone"):
			p.acceptAll(":", "=")
			if p.tok.kind != literal {
				p.open[savedTimeZone] = 0
			}
		case p.at("standard_conforming_strings"):
			p.refuse("%s", fromPostgreSQL)
		}
		p.skipItem()
		if !p.accept(",") {
			return
		}
	}
}

func (p *parser) setVariable() {
	name := strings.ToLower(p.tok.text)
	if name == "old_time_zone" {
		p.open[savedTimeZone] = p.tok.line
	}
	p.advance()
	p.accept(":")
	p.expect("=")
	v := p.expression(0)(nil)
	if !p.at(",") && !p.atEnd() {
		v = value{}
	}
	p.keep(len(name) + len(v.text) + len(v.written))
	p.variables[name] = v
	if len(p.variables) > maxVariables {
		p.refuse("the dump has more than %d variables", maxVariables)
	}
}

// atConstraint reports whether an item of a table definition is something other than a column.
func (p *parser) atConstraint() bool {
	return p.at("primary", "unique", "key", "index", "constraint", "foreign", "fulltext", "spatial", "check")
}

// create reads the order of the columns from CREATE TABLE.
func (p *parser) create() {
	p.acceptAll("or", "replace", "unique")
	switch {
	case p.at("index"):
		p.skipStatement()
		return
	case !p.accept("table"):
		p.skipUnrelated()
		return
	}
	ifMissing := p.at("if")
	p.acceptAll("if", "not", "exists")
	t, _ := p.tableName()
	if t != nil && !(ifMissing && t.declared) {
		p.expect("(")
		t.columns = nil
		t.declared = true
		for more := true; more; more = p.accept(",") {
			if !p.atConstraint() {
				p.addColumn(t, len(t.columns), p.name())
			}
			p.skipItem()
		}
		p.expect(")")
	}
	p.skipUnrelated()
}

func (p *parser) addColumn(t *table, at int, name string) {
	if len(t.columns) >= maxColumns {
		p.refuse("the table has more than %d columns", maxColumns)
		return
	}
	t.columns = slices.Insert(t.columns, at, name)
}

// alter follows the changes of ALTER TABLE that move columns.
func (p *parser) alter() {
	if !p.accept("table") {
		p.skipUnrelated()
		return
	}
	t, _ := p.tableName()
	if t == nil {
		p.skipUnrelated()
		return
	}
	for more := true; more; more = p.accept(",") {
		action := p.tok.text
		p.accept("add", "modify", "change", "drop", "rename")
		p.acceptAll("column", "if", "not", "exists")
		switch {
		case p.atConstraint():
		case action == "add" || action == "modify":
			p.placeColumn(t, p.name())
		case action == "change" || action == "drop" || action == "rename":
			p.refuse("it renames or removes a part of the table %s; load the file into MySQL and dump it again", t.name)
		}
		p.skipItem()
	}
}

// placeColumn reads the definition of a new or changed column, and puts the column in its place.
func (p *parser) placeColumn(t *table, column string) {
	for !p.atEnd() && !p.at(",", "first", "after") {
		if p.accept("(") {
			p.skipList()
		} else {
			p.advance()
		}
	}
	if slices.Contains(t.columns, column) && !p.at("first", "after") {
		return
	}
	t.columns = slices.DeleteFunc(t.columns, func(c string) bool { return c == column })
	at := len(t.columns)
	switch {
	case p.accept("first"):
		at = 0
	case p.accept("after"):
		at = slices.Index(t.columns, p.name()) + 1
	}
	p.addColumn(t, at, column)
}

// skipList consumes the items of a list and its closing parenthesis.
func (p *parser) skipList() {
	for more := true; more; more = p.accept(",") {
		p.skipItem()
	}
	p.expect(")")
}

// drop reads DROP TABLE and DROP DATABASE.
func (p *parser) drop() {
	switch {
	case p.accept("table"):
		p.acceptAll("if", "exists")
		for more := true; more; more = p.accept(",") {
			if t, _ := p.tableName(); t != nil {
				delete(p.tables, [2]string{t.database, t.name})
			}
		}
	case p.accept("database", "schema"):
		p.acceptAll("if", "exists")
		database := p.name()
		for _, name := range []string{configsTable, tagsTable, namespacesTable} {
			delete(p.tables, [2]string{database, name})
		}
	case p.at("index"):
		p.skipStatement()
	}
	p.skipUnrelated()
}

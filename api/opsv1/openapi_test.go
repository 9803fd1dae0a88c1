package opsv1

import (
	"cmp"
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write openapi.json anew")

type object = map[string]any

// TestOpenAPI checks that openapi.json is up to date with the types and the table of calls. The
// tests of package server compare it with the routes and answers of a server.
func TestOpenAPI(t *testing.T) {
	text, err := json.MarshalIndent(newGenerator(t).document(), "", " ")
	if err != nil {
		t.Fatal(err)
	}
	text = append(text, '\n')
	if *update {
		if err := os.WriteFile("openapi.json", text, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if OpenAPI() != string(text) {
		t.Error("openapi.json is out of date; run go generate ./api/opsv1")
	}
}

// A generator makes the description. It reads the types from the source, which has their comments.
type generator struct {
	t       *testing.T
	types   map[string]*ast.TypeSpec
	schemas object // of the types that were referred to
}

func newGenerator(t *testing.T) *generator {
	g := &generator{t: t, types: make(map[string]*ast.TypeSpec), schemas: object{}}
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
				for _, spec := range decl.Specs {
					spec := spec.(*ast.TypeSpec)
					spec.Doc = cmp.Or(spec.Doc, decl.Doc)
					g.types[spec.Name.Name] = spec
				}
			}
		}
	}
	return g
}

func (g *generator) document() object {
	paths := make(map[string]object)
	var tags []object
	for _, section := range sections {
		tags = append(tags, object{"name": section.tag})
		for _, c := range section.calls {
			method, path, _ := strings.Cut(c.route, " ")
			if paths[path] == nil {
				paths[path] = object{}
			}
			paths[path][strings.ToLower(method)] = g.operation(section.tag, c)
		}
	}
	for _, name := range streamed {
		g.ref(name)
	}
	return object{
		"openapi": "3.0.3",
		"info": object{
			"title": "Rollcall operator API", "version": "1", "license": object{"name": "Apache-2.0"},
			"description": "Times are milliseconds since 1970, and durations milliseconds. Optional fields are absent if they are " +
				"empty, zero or false. Later versions add fields. Changes leave values that are not sent as they are.",
		},
		"servers":  []object{{"url": "/rollcall/v1"}},
		"security": []object{{"token": []string{}}},
		"tags":     tags,
		"paths":    paths,
		"components": object{
			"responses": object{"Error": object{"description": "The request was refused or has failed.", "content": g.content("Error")}},
			"schemas":   g.schemas,
			"securitySchemes": object{"token": object{
				"type": "http", "scheme": "bearer", "description": "The token of a login or a program. A server without authentication needs none.",
			}},
		},
	}
}

func (g *generator) operation(tag string, c call) object {
	op := object{"operationId": c.id, "tags": []string{tag}, "responses": g.responses(c.answer)}
	summary, more, _ := strings.Cut(c.summary, ". ")
	op["summary"] = summary
	if more != "" {
		op["description"] = more + "."
	}
	if c.public {
		op["security"] = []object{}
	}
	inURL, inForm, _ := strings.Cut(c.params, "form:")
	var params []object
	for key := range strings.FieldsSeq(inURL) {
		name, required, schema, description := g.parameter(key)
		p := object{"name": name, "in": "query", "schema": schema, "description": description}
		if strings.Contains(c.route, "{"+name+"}") {
			p["in"] = "path"
			required = true
		}
		if required {
			p["required"] = true
		}
		params = append(params, p)
	}
	if params != nil {
		op["parameters"] = params
	}
	if c.body != "" {
		op["requestBody"] = object{"content": g.content(c.body)}
	}
	if inForm != "" {
		form := object{"type": "object", "properties": object{}}
		for key := range strings.FieldsSeq(inForm) {
			name, required, schema, description := g.parameter(key)
			schema["description"] = description
			addProperty(form, name, schema, required)
		}
		op["requestBody"] = object{"required": true, "content": object{"application/x-www-form-urlencoded": object{"schema": form}}}
	}
	return op
}

func (g *generator) responses(answer string) object {
	if answer == redirect {
		return object{
			"302":     object{"description": "The next page of the browser."},
			"default": object{"description": "Why the request has failed.", "content": g.content("text/html")},
		}
	}
	return object{
		"200":     object{"description": "Success.", "content": g.content(answer)},
		"default": object{"$ref": "#/components/responses/Error"},
	}
}

func (g *generator) parameter(key string) (name string, required bool, schema object, description string) {
	key, required = strings.CutSuffix(key, "!")
	name, _, _ = strings.Cut(key, ".")
	p, ok := parameters[key]
	if !ok {
		g.t.Fatalf("add the parameter %q to parameters in openapi_calls_test.go", key)
	}
	switch kind := p[0]; {
	case kind == "repeated":
		schema = object{"type": "array", "items": object{"type": "string"}}
	case strings.Contains(kind, "|"):
		schema = object{"type": "string", "enum": strings.Split(kind, "|")}
	default:
		schema = object{"type": kind}
	}
	return name, required, schema, p[1]
}

// content describes a body; see [call.answer].
func (g *generator) content(alternatives string) object {
	content := object{}
	for name := range strings.FieldsSeq(alternatives) {
		switch {
		case !strings.Contains(name, "/"):
			content["application/json"] = object{"schema": g.ref(name)}
		case name == "application/json":
			content[name] = object{"schema": object{"type": "object", "additionalProperties": true}}
		case strings.HasPrefix(name, "text/"):
			content[name] = object{"schema": object{"type": "string"}}
		default:
			content[name] = object{"schema": object{"type": "string", "format": "binary"}}
		}
	}
	return content
}

// ref returns a reference to the schema of a type, and adds the schema to the document.
func (g *generator) ref(name string) object {
	spec := g.types[name]
	if spec == nil {
		g.t.Fatalf("the package has no type %s", name)
	}
	if _, known := g.schemas[name]; !known {
		g.schemas[name] = nil // types may contain themselves
		schema := g.schema(spec.Type)
		if text := comment(spec.Doc); text != "" {
			schema["description"] = text
		}
		if slices.Contains(optional, name) {
			delete(schema, "required")
		}
		g.schemas[name] = schema
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (g *generator) schema(expr ast.Expr) object {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return g.schema(e.X)
	case *ast.ArrayType:
		return object{"type": "array", "items": g.schema(e.Elt)}
	case *ast.MapType:
		return object{"type": "object", "additionalProperties": g.schema(e.Value)}
	case *ast.StructType:
		schema := object{"type": "object", "properties": object{}}
		g.addFields(schema, e)
		return schema
	case *ast.Ident:
		switch e.Name {
		case "string":
			return object{"type": "string"}
		case "bool":
			return object{"type": "boolean"}
		case "int32":
			return object{"type": "integer", "format": "int32"}
		case "int", "int64", "uint64":
			return object{"type": "integer", "format": "int64"}
		case "float32", "float64":
			return object{"type": "number"}
		}
		return g.ref(e.Name)
	}
	g.t.Fatalf("there is no schema for a %T", expr)
	return nil
}

// addFields adds the properties of a struct. As in encoding/json, its own fields hide those of
// embedded structs.
func (g *generator) addFields(to object, s *ast.StructType) {
	var embedded []*ast.StructType
	for _, field := range s.Fields.List {
		if field.Tag == nil {
			if field.Names != nil {
				g.t.Fatalf("the field %s needs a json tag", field.Names[0])
			}
			embedded = append(embedded, g.types[field.Type.(*ast.Ident).Name].Type.(*ast.StructType))
			continue
		}
		name, options, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
		if _, hidden := to["properties"].(object)[name]; hidden || name == "-" {
			continue
		}
		required := !strings.Contains(options, "omit")
		extra := object{}
		if _, named := field.Type.(*ast.Ident); required && !named {
			extra["nullable"] = true // a nil pointer, slice or map
		}
		if text := comment(cmp.Or(field.Doc, field.Comment)); text != "" {
			extra["description"] = text
		}
		schema := g.schema(field.Type)
		if schema["$ref"] != nil && len(extra) > 0 {
			schema = object{"allOf": []object{schema}} // a reference cannot have other keys
		}
		for key, value := range extra {
			schema[key] = value
		}
		addProperty(to, name, schema, required)
	}
	for _, s := range embedded {
		g.addFields(to, s)
	}
}

func addProperty(to object, name string, schema object, required bool) {
	to["properties"].(object)[name] = schema
	if required {
		names, _ := to["required"].([]string)
		to["required"] = append(names, name)
	}
}

var docLink = regexp.MustCompile(`\[([A-Z][\w.]*)\]`)

// comment returns a comment as one line.
func comment(c *ast.CommentGroup) string {
	return docLink.ReplaceAllString(strings.Join(strings.Fields(c.Text()), " "), "$1")
}

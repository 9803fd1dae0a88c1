package sqldump

import (
	"fmt"
	"slices"
)

// UsedNamespaces returns the sorted namespaces of d.Configs.
func (d *Dump) UsedNamespaces() []string {
	used := make([]string, len(d.Configs))
	for i, c := range d.Configs {
		used[i] = c.Key.Namespace
	}
	slices.Sort(used)
	return slices.Compact(used)
}

// Select limits the dump to one namespace, and names the others in d.Skipped. If the dump has
// configurations in only one namespace, they move to the selected one, like those of an archive. The
// empty text selects all.
func (d *Dump) Select(namespace string) error {
	used := d.UsedNamespaces()
	switch {
	case namespace == "":
		return nil
	case len(used) == 1:
		for i := range d.Configs {
			d.Configs[i].Key.Namespace = namespace
		}
	case !slices.Contains(used, namespace):
		return fmt.Errorf("it has no configurations in the namespace %q, only in %.1000s", namespace, fmt.Sprint(used))
	default:
		for _, other := range used {
			if other != namespace {
				d.Skipped = append(d.Skipped, Skipped{"the namespace " + other, "only " + namespace + " is selected"})
			}
		}
		d.Configs = slices.DeleteFunc(d.Configs, func(c Config) bool { return c.Key.Namespace != namespace })
	}
	d.Namespaces = slices.DeleteFunc(d.Namespaces, func(n Namespace) bool { return n.ID != namespace })
	return nil
}

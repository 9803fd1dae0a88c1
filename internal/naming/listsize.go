package naming

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// ListSize returns about the length of an answer with all instances of a view, in bytes. It can be far
// more than their memory, because instances share equal metadata.
func ListSize(view *registry.View) int64 {
	const fixedBytes = 300 // names of members, flags and numbers
	size := int64(len(view.Info.Metadata)) + int64(len(view.Instances))*int64(fixedBytes+2*len(view.Grouped))
	for _, i := range view.Instances {
		size += int64(2*len(i.IP) + 2*len(i.Cluster) + len(i.Metadata))
	}
	return size
}

package render

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// memory has the lists that the program has. A hidden file keeps them over a restart. That file is beside the program's, because
// a container may keep only that folder. Each of its lines is a comment, so it is empty for a program that reads every file there.
type memory struct {
	lists map[rollcall.Service]lists
	names map[string]names // by the arguments of the call
	// doubtful is what the file has after a failed reload.
	doubtful map[rollcall.Service]lists
	// isInherited is true while the program may have other instances than lists, because an earlier run has left its file.
	isInherited bool
}

// memoryLine is a line of the hidden file. The first has only Sum, and each other line has the result of one call.
type memoryLine struct {
	Sum       string           `json:"sha256,omitempty"` // of the content that was made of the lists
	Service   rollcall.Service `json:"service,omitzero"`
	Call      string           `json:"call,omitempty"`
	Instances []savedInstance  `json:"instances,omitempty"`
	Names     names            `json:"names,omitempty"`
}

type savedInstance struct {
	IP     string `json:"ip"`
	Port   uint16 `json:"port"`
	Weight int    `json:"weight"`
	// Metadata has only what the template can have written.
	Metadata map[string]string `json:"metadata,omitempty"`
}

const commentPrefix = "# "

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func compareServices(a, b rollcall.Service) int {
	return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Group, b.Group), strings.Compare(a.Name, b.Name))
}

// encode returns the hidden file for the content with a checksum.
func (m *memory) encode(sum string, metaKeys map[string]bool) []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	write := func(line memoryLine) {
		out.WriteString(commentPrefix)
		_ = encoder.Encode(line) // it has only texts, numbers and times of this age
	}
	write(memoryLine{Sum: sum})
	for _, call := range slices.Sorted(maps.Keys(m.names)) {
		write(memoryLine{Call: call, Names: m.names[call]})
	}
	for _, key := range slices.SortedFunc(maps.Keys(m.lists), compareServices) {
		for _, call := range slices.Sorted(maps.Keys(m.lists[key])) {
			line := memoryLine{Service: key, Call: call}
			for _, in := range m.lists[key][call] {
				line.Instances = append(line.Instances, savedInstance{in.IP, in.Port, in.Weight, writtenMetadata(in, metaKeys)})
			}
			write(line)
		}
	}
	return out.Bytes()
}

func writtenMetadata(in Instance, keys map[string]bool) map[string]string {
	written := map[string]string{}
	for key := range keys {
		if text := in.metadata(key); isWord(text) || isPath(text) {
			written[key] = text
		}
	}
	return written
}

// decodeMemory reads what [memory.encode] has written.
func decodeMemory(data []byte) (m memory, sum string, err error) {
	m = memory{lists: map[rollcall.Service]lists{}, names: map[string]names{}}
	for text := range bytes.Lines(data) {
		var line memoryLine
		if err := json.Unmarshal(bytes.TrimPrefix(text, []byte(commentPrefix)), &line); err != nil {
			return memory{}, "", err
		}
		sum = cmp.Or(sum, line.Sum)
		maps.DeleteFunc(line.Names, func(name string, _ time.Time) bool { return !isWord(name) })
		if len(line.Names) > 0 {
			m.names[line.Call] = line.Names
		}
		for _, saved := range line.Instances {
			host, ok := hostOf(&rollcall.Instance{IP: saved.IP}, true)
			if !ok {
				return memory{}, "", fmt.Errorf("%.80q is not an address", saved.IP)
			}
			in := newInstance(host, saved.Port, saved.Metadata)
			in.Weight = saved.Weight
			if m.lists[line.Service] == nil {
				m.lists[line.Service] = lists{}
			}
			m.lists[line.Service][line.Call] = append(m.lists[line.Service][line.Call], in)
		}
	}
	return m, sum, nil
}

// recall loads the lists of the last run.
func (j *job) recall() {
	path := j.file.beside(listsFile)
	data, err := os.ReadFile(path)
	var sum string
	if err == nil {
		j.memory, sum, err = decodeMemory(data)
	}
	if ignoreMissing(err) != nil {
		j.note("warning: the last lists are lost, because %s cannot be read: %v", path, err)
	}
	content, _ := os.ReadFile(j.file.target) // a file that cannot be read has another checksum
	j.memory.isInherited = exists(j.file.target) && (sum != checksum(content) || !j.file.isDone(content))
}

// remember stores the lists of a content for the next run. With --once, it only updates what a lasting run has left.
func (j *job) remember(content []byte, metaKeys map[string]bool) error {
	path := j.file.beside(listsFile)
	if len(j.memory.lists)+len(j.memory.names) == 0 {
		return ignoreMissing(os.Remove(path))
	}
	data := j.memory.encode(checksum(content), metaKeys)
	old, err := os.ReadFile(path)
	if bytes.Equal(old, data) || err != nil && j.isOnce {
		return nil
	}
	if err := j.file.put(path, data); err != nil {
		return fmt.Errorf("a restart would lose them: %w", err)
	}
	return nil
}

package listtest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"time"
)

// recordsVariable names a folder for the records of all runs, including those that pass.
const recordsVariable = "ROLLCALL_TEST_RECORDS"

type line struct {
	at   time.Time
	fact Fact
}

// savedLine is a line in a file.
type savedLine[F any] struct {
	At   time.Time
	Kind string // the name of the fact's type
	Fact F
}

// Keep saves the record if the run has failed, or if ROLLCALL_TEST_RECORDS is set. It logs the name of the file, or the error.
func (j *Judge) Keep(failed bool, logf func(format string, args ...any)) {
	dir := os.Getenv(recordsVariable)
	if dir == "" && !failed {
		return
	}
	file, err := os.CreateTemp(dir, "rollcall-lists-*.jsonl")
	if err == nil {
		err = errors.Join(j.write(file), file.Close())
	}
	if err != nil {
		logf("save the record of the lists: %v", err)
		return
	}
	logf("the record of the lists is in %s", file.Name())
}

// write writes a line of JSON for each fact.
func (j *Judge) write(w io.Writer) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	buffer := bufio.NewWriter(w)
	encoder := json.NewEncoder(buffer)
	for _, l := range j.record {
		if err := encoder.Encode(savedLine[Fact]{l.at, reflect.TypeOf(l.fact).Name(), l.fact}); err != nil {
			return err
		}
	}
	return buffer.Flush()
}

// Read judges a record that [Judge.Keep] has saved.
func Read(r io.Reader) (*Judge, error) {
	j := New()
	decoder := json.NewDecoder(r)
	for {
		l, err := readLine(decoder)
		if errors.Is(err, io.EOF) {
			return j, nil
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", len(j.record)+1, err)
		}
		j.add(l)
	}
}

func decoders() map[string]func([]byte) (Fact, error) {
	return map[string]func([]byte) (Fact, error){
		"Request": decode[Request], "Answer": decode[Answer], "Stop": decode[Stop], "Steady": decode[Steady], "Uncertain": decode[Uncertain],
		"Observer": decode[Observer], "List": decode[List], "Change": decode[Change], "History": decode[History], "Exit": decode[Exit],
		"Fault": decode[Fault], "Calm": decode[Calm], "Note": decode[Note], "Check": decode[Check], "Cluster": decode[Cluster],
		"Connection": decode[Connection], "Subscription": decode[Subscription], "Redirect": decode[Redirect], "Close": decode[Close],
		"Return": decode[Return],
	}
}

func readLine(decoder *json.Decoder) (line, error) {
	var saved savedLine[json.RawMessage]
	if err := decoder.Decode(&saved); err != nil {
		return line{}, err
	}
	decodeFact := decoders()[saved.Kind]
	if decodeFact == nil {
		return line{}, fmt.Errorf("no fact is called %q; judge the record with the version that wrote it", saved.Kind)
	}
	fact, err := decodeFact(saved.Fact)
	return line{saved.At, fact}, err
}

func decode[F Fact](text []byte) (Fact, error) {
	var fact F
	err := json.Unmarshal(text, &fact)
	return fact, err
}

package main

import (
	"context"
	"crypto/md5"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// Numbers of the reads and changes in measureConfigCluster, for each member.
const (
	clusterReads   = 500
	clusterChanges = 40
)

// listenTime lets a listen reach its member before the change is made.
const listenTime = 20 * time.Millisecond

// measureConfigCluster measures reads and changes of a configuration on three members. Each member
// takes each role in turn, so the figures include the leader and the followers.
func measureConfigCluster(ctx context.Context, b *suite) ([]table, error) {
	c, err := b.newCluster(ctx, 3)
	if err != nil {
		return nil, err
	}
	defer c.end()
	t := table{name: "configs-cluster", head: []string{"Three members, 1 KiB", "median", "99 %"}}
	for _, p := range protocols() {
		var reads, changes []float64
		for n, m := range c.members {
			r, ch, err := timeMember(ctx, c.members[(n+1)%len(c.members)].target, m.target, p)
			if err != nil {
				return nil, err
			}
			reads, changes = append(reads, r...), append(changes, ch...)
		}
		t.rows = append(t.rows,
			percentileRow(fmt.Sprint("a read, ", p), reads),
			percentileRow(fmt.Sprint("from a publish until a listener of another member has read it, ", p), changes))
	}
	return []table{t}, nil
}

func percentileRow(name string, micros []float64) []string {
	slices.Sort(micros)
	return []string{name, millis(median(micros)), millis(micros[len(micros)*99/100])}
}

// timeMember publishes through from, and returns the microseconds of reads and changes at to.
func timeMember(ctx context.Context, from, to *target.Target, p target.Protocol) (reads, changes []float64, err error) {
	const dataID = "listened"
	writer, err := dialConfigs(ctx, from)
	if err != nil {
		return nil, nil, err
	}
	defer writer.Close()
	reader, err := dialReader(ctx, to, p)
	if err != nil {
		return nil, nil, err
	}
	defer reader.close()
	content, mark := newContent(smallSize)
	if _, err := writer.ask(publishRequest(dataID, content)); err != nil {
		return nil, nil, err
	}
	for range clusterReads {
		begun := time.Now()
		if err := reader.expect(dataID, mark); err != nil {
			return nil, nil, err
		}
		reads = append(reads, float64(time.Since(begun).Microseconds()))
	}
	for range clusterChanges {
		sum := fmt.Sprintf("%x", md5.Sum([]byte(content)))
		content, mark = newContent(smallSize)
		took, err := timeChange(writer, publishRequest(dataID, content), listenTime, []*configReader{reader}, dataID, sum, mark)
		if err != nil {
			return nil, nil, err
		}
		changes = append(changes, float64(took.Microseconds()))
	}
	return reads, changes, nil
}

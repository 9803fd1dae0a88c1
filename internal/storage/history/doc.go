// Package history keeps every event of the registry with its cause: the history
// that answers "who removed my instance", and the log from which ephemeral
// instances are rebuilt after a restart.
//
// # How it works
//
// [Log.Emit] is called under a lock of the registry. It encodes the event as one line
// into a chunk of memory and returns; it never waits for a disk. One goroutine,
// [Log.Run], writes the chunks to segment files: at once after a quiet time, otherwise
// about every 100 ms. Writes are not synced: a killed process loses at most that time, a
// machine that loses power perhaps some seconds. Written chunks stay in memory for a while
// as the recent history.
//
// While the disk is full or slower than the registry, unwritten chunks wait in memory, up
// to a limit. Beyond it the oldest is dropped, and a record of kind [Lost] is written in
// its place later. The history is then incomplete and cannot restore the registry alone,
// so [Log.SnapshotWanted] asks for a snapshot.
//
// # On disk
//
// A segment is history-<first sequence number>.ndjson: a header line, then one
// JSON object per record. The first three members of a record are always its
// sequence number, time and kind, the last one is a CRC-32C of all before it, so
// a line can be verified and filtered without being parsed. Readers ignore
// members they do not know. The names of the members are in record.go.
//
// A full segment is replaced by history-<first sequence number>.indexed.ndjson.gz. It consists of frames
// (frame.go), whose indexes let a query skip most of them. Until then, queries keep such indexes in memory (outline.go).
//
// When the history is opened, an incomplete last line is removed. Damaged lines elsewhere
// are skipped, counted and logged.
//
// A [Log] is safe for concurrent use, except where a method says otherwise. Other packages
// write snapshots, restore the registry from the replayed events and explain events to
// people.
package history

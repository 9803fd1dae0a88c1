package opsv1

// Kinds of problems of a member that is at the end of its memory or disk.
const (
	ProblemMemoryFull  = "memory-full"  // its data leaves no memory for more
	ProblemStorageFull = "storage-full" // its disk leaves no room for more configurations
	ProblemOverloaded  = "overloaded"   // it refuses large requests
)

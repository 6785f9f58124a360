package engine

// A Size holds an engine's limits on concurrency and query memory.
type Size struct {
	Threads     int   // of one query
	QueryMemory int64 // the limit of one of the trail's queries, in bytes
	Sessions    int   // concurrent statements
	Queries     int   // of those, the queries that one node may run, apart from lookups and its writers'
}

// The size of an engine on a small machine, and what each further thread or session needs.
const (
	minThreads       = 2
	minSessions      = 12
	minQueryMemory   = 400 << 20
	memoryPerThread  = 256 << 20
	memoryPerSession = 64 << 20
	sessionsPerCore  = 2
	maxSessions      = 64
)

// SizeFor returns the size of an engine on a machine with some cores, given the engine's memory limit. A query gets at most half of the
// cores, because the broker needs the others.
func SizeFor(cores int, memoryBytes int64) Size {
	sessions := max(minSessions, min(sessionsPerCore*cores, int(memoryBytes/memoryPerSession), maxSessions))
	return Size{
		Threads:     max(minThreads, min(cores/2, int(memoryBytes/memoryPerThread))),
		QueryMemory: max(minQueryMemory, memoryBytes/1024*400),
		Sessions:    sessions,
		Queries:     sessions - reservedSessions - 1,
	}
}

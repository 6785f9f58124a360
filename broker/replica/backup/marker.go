package backup

// Unfinished is the name of a marker file that exists in the data directory during a restore. It
// keeps a node from starting with partial data.
const Unfinished = "restoring"

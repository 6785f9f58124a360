package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ClickHouse can read any file and connect to any address, through file(), url() and about forty
// other functions, and readonly = 1 does not block all of them. The child therefore uses Landlock
// to restrict itself to its data, its sockets, its code and a few system files, with no TCP.
// Landlock applies to a thread and its descendants, so the child restricts one thread and
// re-executes itself from that thread.

// confinedEnv marks a child that has already run confine.
const confinedEnv = "CONTRAIL_ENGINE_CONFINED"

const (
	fsExecute = unix.LANDLOCK_ACCESS_FS_EXECUTE
	fsRead    = unix.LANDLOCK_ACCESS_FS_READ_FILE
	fsList    = unix.LANDLOCK_ACCESS_FS_READ_DIR
	fsWrite   = unix.LANDLOCK_ACCESS_FS_WRITE_FILE
	fsFile    = fsExecute | fsRead | fsWrite | unix.LANDLOCK_ACCESS_FS_TRUNCATE // rights that are valid in a rule for a single file
	fsAll     = 1<<13 - 1                                                       // all rights in Landlock ABI 1
	netTCP    = unix.LANDLOCK_ACCESS_NET_BIND_TCP | unix.LANDLOCK_ACCESS_NET_CONNECT_TCP
)

var errNoLandlock = errors.New("no Landlock")

// confine restricts the process and re-executes it, so it returns nil only in the re-executed process. If Landlock is
// unavailable, it logs a warning and re-executes without restrictions, and the read-only socket relies on its other
// protections.
func confine(o ChildOptions) error {
	if os.Getenv(confinedEnv) != "" {
		return nil
	}
	runtime.LockOSThread() // never unlocked, because this thread calls exec
	state := "yes"
	if err := landlock(o); errors.Is(err, errNoLandlock) {
		state = "no"
		slog.Warn("the kernel cannot confine the embedded engine", "error", err)
	} else if err != nil {
		return fmt.Errorf("confine the embedded engine: %w", err)
	}
	return fmt.Errorf("start the confined engine: %w",
		syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), confinedEnv+"="+state)))
}

// landlock restricts the calling thread.
func landlock(o ChildOptions) error {
	abi, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	// The kernel is too old or lacks Landlock, or a container's seccomp filter blocks it (EPERM).
	if errno != 0 {
		return fmt.Errorf("%w: %w", errNoLandlock, errno)
	}
	rules := unix.LandlockRulesetAttr{Handled_access_fs: fsAll}
	bytes := unsafe.Sizeof(rules.Handled_access_fs)
	if abi >= 2 {
		rules.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_REFER
	}
	if abi >= 3 {
		rules.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	if abi >= 4 {
		rules.Handled_access_net = netTCP
		bytes += unsafe.Sizeof(rules.Handled_access_net)
	}
	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&rules)), bytes, 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(fd))
	grants, err := grants(o)
	if err != nil {
		return err
	}
	for path, access := range grants {
		if err := allow(int(fd), path, access&rules.Handled_access_fs); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, fd, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// grants returns the paths that the child may access, with their rights.
func grants(o ChildOptions) (map[string]uint64, error) {
	all := uint64(fsAll&^fsExecute | unix.LANDLOCK_ACCESS_FS_REFER | unix.LANDLOCK_ACCESS_FS_TRUNCATE)
	g := map[string]uint64{
		// The child needs its own pipes and memory statistics. The rest of /proc would expose the
		// parent's environment.
		"/proc/self":    fsRead | fsList | fsWrite,
		"/proc/cpuinfo": fsRead, "/proc/meminfo": fsRead, "/proc/stat": fsRead, "/proc/vmstat": fsRead,
		"/proc/loadavg": fsRead, "/proc/uptime": fsRead,
		"/proc/filesystems": fsRead, "/proc/diskstats": fsRead, "/proc/pressure": fsRead | fsList,
		"/proc/sys": fsRead | fsList,
		"/sys":      fsRead | fsList, "/dev/null": fsRead | fsWrite, "/dev/zero": fsRead, "/dev/urandom": fsRead,
		"/dev/random":    fsRead,
		"/etc/localtime": fsRead, "/etc/timezone": fsRead, "/etc/ld.so.cache": fsRead,
		"/usr/share/zoneinfo": fsRead | fsList,
		// For resolving its own host name.
		"/etc/hosts": fsRead, "/etc/host.conf": fsRead, "/etc/resolv.conf": fsRead, "/etc/nsswitch.conf": fsRead,
		"/etc/gai.conf":         fsRead,
		"/usr/lib/debug":        fsRead | fsList, // ClickHouse aborts if debug symbols exist but are unreadable
		filepath.Dir(o.Library): fsRead | fsList, o.Dir: all, o.Sockets: all,
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(maps)) { // this binary, the loader and the C library
		i := strings.IndexByte(line, '/')
		if i < 0 {
			continue
		}
		path := strings.TrimSuffix(line[i:], "\n")
		g[path] |= fsRead | fsExecute
		if strings.Contains(filepath.Base(path), ".so") {
			g[filepath.Dir(path)] |= fsRead | fsList // other files of the C library
		}
	}
	return g, nil
}

// allow adds a Landlock rule for path. It ignores paths that do not exist or are inaccessible.
func allow(ruleset int, path string, access uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EACCES) {
		return nil
	}
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFDIR {
		access &= fsFile
	}
	rule := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	if _, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, uintptr(ruleset), unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&rule)), 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

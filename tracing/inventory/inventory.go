package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Options configure an Inventory.
type Options struct {
	Dir     string // the engine's data directory
	File    string // where the inventory is saved
	Damaged string // directory to which damaged parts are moved; they are deleted after KeepFor

	Database  string
	Permanent func(name string) bool // reports whether a table or view is never dropped
	// Migrations names the table that records which definitions exist. It is emptied when one of them was damaged, so
	// that the migrations run again.
	Migrations string
	// AddedColumns holds the lines that a node of a newer release adds to a table's definition during a rolling upgrade.
	AddedColumns string
	KeepFor      time.Duration
	Retention    func(table string) time.Duration // the age at which a table's rows expire; 0 if they never do
	Log          *slog.Logger
}

// A Loss is a part whose rows are gone.
type Loss = Part

// contents is the saved form of an Inventory.
type contents struct {
	Library     string          `json:"library"` // the engine that wrote the files
	Definitions definitions     `json:"definitions"`
	Parts       map[string]Part `json:"parts"` // the parts that were not replaced, by TABLE/NAME
	Losses      []Loss          `json:"losses"`
}

const maxFileBytes = 256 << 20

// An Inventory lists the files that the engine's directory should have.
type Inventory struct {
	o Options

	mu        sync.Mutex
	saved     contents
	dirty     bool            // saved differs from the file
	condemned map[string]Part // parts that the next Repair removes, by TABLE/NAME
}

// Open reads the inventory. It starts an empty one if the file is missing or damaged.
func Open(o Options) (*Inventory, error) {
	v := &Inventory{o: o, condemned: map[string]Part{}}
	err := statefile.Read(vfs.OS{}, o.File, maxFileBytes, &v.saved)
	if errors.Is(err, statefile.ErrDamaged) {
		o.Log.Warn("rebuilding the damaged inventory of the trail's files", "err", err)
	}
	if statefile.Lost(err) {
		v.saved, err = contents{}, nil
	}
	if v.saved.Parts == nil {
		v.saved.Parts = map[string]Part{}
	}
	return v, err
}

func (v *Inventory) save() error {
	if !v.dirty {
		return nil
	}
	err := statefile.Write(vfs.OS{}, v.o.File, &v.saved)
	v.dirty = err != nil
	return err
}

// Reset forgets the files of a directory that was replaced, or used without the inventory. The losses remain.
func (v *Inventory) Reset() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.reset()
}

func (v *Inventory) reset() error {
	v.dirty = v.dirty || len(v.saved.Definitions.Files) > 0 || len(v.saved.Parts) > 0
	v.saved.Definitions = definitions{}
	clear(v.saved.Parts)
	clear(v.condemned)
	return v.save()
}

// holdsOtherDatabase reports whether the directory defines tables, but none of those in the inventory. Damage cannot cause
// that, because a damaged ID leads to no definitions.
func (v *Inventory) holdsOtherDatabase() bool {
	d, _ := readDefinitions(&v.o)
	for table, dir := range d.Tables {
		if v.saved.Definitions.Tables[table] == dir {
			return false
		}
	}
	return len(d.Tables) > 0 && len(v.saved.Definitions.Tables) > 0
}

// Recognizes reports whether the directory has the tables that the inventory lists. Their IDs are unique.
func (v *Inventory) Recognizes() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	changed, err := v.saved.Definitions.changed(&v.o)
	return err == nil && len(changed) == 0 && len(v.saved.Definitions.Tables) > 0
}

// WrittenByOther reports whether the directory is known to come from another version of the engine.
func (v *Inventory) WrittenByOther(library string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.saved.Library != "" && v.saved.Library != library
}

func (p *Part) key() string { return p.Table + "/" + p.Name }

// tables returns the directory of each table. Without saved definitions, it trusts those on the disk.
func (v *Inventory) tables() (map[string]string, error) {
	if len(v.saved.Definitions.Tables) > 0 {
		return v.saved.Definitions.Tables, nil
	}
	d, err := readDefinitions(&v.o)
	return d.Tables, err
}

// Repair restores the definitions and removes the damaged parts, before the given version of the engine starts. The engine
// must not be running.
func (v *Inventory) Repair(library string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.holdsOtherDatabase() {
		if err := v.reset(); err != nil {
			return err
		}
	}
	d := &v.saved.Definitions
	changed, err := d.changed(&v.o)
	if err != nil {
		return err
	}
	// A changed TTL needs no warning and no migrations. It is still restored below, because a flipped bit would look the
	// same, and the node applies its own trail.keepFor once the engine is up.
	isDamage := func(path string) bool { return !d.onlyTTLDiffers(v.o.Dir, path) }
	if dir, ok := d.Tables[v.o.Migrations]; ok && slices.ContainsFunc(changed, isDamage) {
		v.o.Log.Warn("restoring definitions of the trail's tables that were damaged or changed; "+
			"the migrations will run again, and any lost rows are reported separately", "files", changed)
		if err := v.emptyTable(v.o.Migrations, filepath.Join(v.o.Dir, dir)); err != nil {
			return err
		}
	}
	for _, path := range changed {
		if err := d.restore(v.o.Dir, path); err != nil {
			return err
		}
	}
	tables, err := v.tables()
	for table, dir := range tables {
		err = errors.Join(err, v.repairTable(table, filepath.Join(v.o.Dir, dir)))
	}
	v.pruneDamaged()
	if err != nil || v.saved.Library == library {
		return err
	}
	for key, p := range v.saved.Parts { // another version may add files to the parts
		p.Sum = 0
		v.saved.Parts[key], v.dirty = p, true
	}
	return v.save()
}

func (v *Inventory) emptyTable(table, dir string) error {
	files, err := listTable(dir)
	for _, b := range files.parts {
		delete(v.saved.Parts, table+"/"+b.name)
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, b.name)))
	}
	return err
}

func (v *Inventory) repairTable(table, dir string) error {
	files, err := listTable(dir)
	if err != nil {
		return err
	}
	v.findMissing(table, files)
	var intact []blocks
	for _, b := range files.parts {
		want, listed := v.saved.Parts[table+"/"+b.name]
		if _, condemned := v.condemned[want.key()]; condemned || replaced(b, files.parts) {
			continue
		}
		path := filepath.Join(dir, b.name)
		switch got, err := readPart(table, path, b); {
		case err != nil && !damaged(err): // the engine would take a part that it may not read for a broken one
			return err
		case !listed || want.Sum == 0:
			if deniesItsRows(path) {
				v.condemned[table+"/"+b.name] = describe(table, path, b)
			}
		case err != nil || got.Sum != want.Sum:
			v.condemned[want.key()] = want
		default:
			intact = append(intact, b)
		}
	}
	broken, err := v.findBroken(table, dir, files)
	if err == nil {
		err = v.removeCondemned(table, dir, broken)
	}
	// The engine would load these files too, although it does not need them.
	for _, b := range files.parts {
		if replaced(b, intact) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, b.name)))
		}
	}
	if err == nil && len(files.mutations) > 0 {
		err = v.save() // without its mutation, a listed part that was emptied would count as lost
	}
	if err != nil {
		return err
	}
	for _, n := range files.mutations { // a caller that was waiting for a mutation has seen it fail, and retries it
		err = errors.Join(err, os.Remove(filepath.Join(dir, fmt.Sprintf("mutation_%d.txt", n))))
	}
	return err
}

// findMissing condemns the listed parts of a table that have vanished, and forgets those that the engine has replaced or
// deleted.
func (v *Inventory) findMissing(table string, files tableFiles) {
	for key, p := range v.saved.Parts {
		if p.Table != table {
			continue
		}
		b, _ := parseName(p.Name)
		present := slices.Contains(files.parts, b)
		// The engine removes a part that a mutation has emptied.
		mutated := slices.ContainsFunc(files.mutations, func(n int64) bool { return n > max(b.min, b.mutation) })
		switch {
		case replaced(b, files.parts) || !present && (mutated || p.Empty || v.expired(p)):
			delete(v.saved.Parts, key)
			delete(v.condemned, key)
			v.dirty = true
		case !present:
			v.condemned[key] = p
		}
	}
}

func (v *Inventory) expired(p Part) bool {
	keep := v.o.Retention(p.Table)
	return keep > 0 && p.ToMicros > 0 && time.Since(time.UnixMicro(p.ToMicros)) > keep-time.Second
}

// findBroken condemns the parts that the engine could not load and has moved to the table's directory "detached". It
// returns their paths by name.
func (v *Inventory) findBroken(table, dir string, files tableFiles) (map[string]string, error) {
	entries, err := os.ReadDir(filepath.Join(dir, "detached"))
	paths := map[string]string{}
	for _, e := range entries {
		b, ok := parseName(e.Name())
		if !ok || !strings.HasPrefix(e.Name(), "broken") {
			continue
		}
		path := filepath.Join(dir, "detached", e.Name())
		p, listed := v.saved.Parts[table+"/"+b.name]
		if !listed {
			p = describe(table, path, b)
		}
		if slices.Contains(files.parts, b) || replaced(b, files.parts) { // the name was reused, or a merge included it or skipped it
			p.Name = e.Name()
		}
		paths[p.Name], v.condemned[p.key()] = path, p
	}
	return paths, ignoreMissing(err)
}

// removeCondemned records the loss of a table's condemned parts, and then moves them away. If it is interrupted, the same
// losses are reported again. paths has the locations of the parts that are not in dir.
func (v *Inventory) removeCondemned(table, dir string, paths map[string]string) error {
	var parts []Part
	var lost []blocks
	for _, p := range v.condemned {
		if p.Table != table {
			continue
		}
		b, _ := parseName(p.Name)
		parts, lost = append(parts, p), append(lost, b)
		if !p.Empty && !slices.Contains(v.saved.Losses, p) {
			v.saved.Losses, v.dirty = append(v.saved.Losses, p), true
		}
	}
	if len(parts) > 0 {
		if err := errors.Join(v.save(), os.MkdirAll(v.o.Damaged, 0o750)); err != nil {
			return err
		}
	}
	if err := cleanTokens(dir, lost); err != nil {
		return err
	}
	for _, p := range parts {
		from, ok := paths[p.Name]
		if !ok {
			from = filepath.Join(dir, p.Name)
		}
		to := filepath.Join(v.o.Damaged, fmt.Sprintf("%d-%s-%s", time.Now().Unix(), table, p.Name))
		v.o.Log.Warn("a part of the trail is damaged or missing", "part", from, "moved_to", to)
		if err := ignoreMissing(errors.Join(os.RemoveAll(to), os.Rename(from, to))); err != nil {
			return err
		}
		delete(v.saved.Parts, p.key())
		delete(v.condemned, p.key())
		v.dirty = true
	}
	return nil
}

// pruneDamaged deletes the entries of Options.Damaged that are older than KeepFor. An entry's name starts with the time
// at which it was moved there.
func (v *Inventory) pruneDamaged() {
	entries, _ := os.ReadDir(v.o.Damaged)
	for _, e := range entries {
		var at int64
		if _, err := fmt.Sscanf(e.Name(), "%d-", &at); err == nil && time.Since(time.Unix(at, 0)) > v.o.KeepFor {
			_ = os.RemoveAll(filepath.Join(v.o.Damaged, e.Name())) // the next start tries again
		}
	}
}

// Unlisted returns the parts that are too new for the inventory, and so were not verified by Repair. It also notices the
// parts that the engine could not load; see NeedsRepair.
func (v *Inventory) Unlisted() (parts []Part, err error) {
	err = v.eachTable(func(table, dir string, files tableFiles) error {
		for _, b := range files.parts {
			if _, listed := v.saved.Parts[table+"/"+b.name]; !listed && !replaced(b, files.parts) {
				p := describe(table, filepath.Join(dir, b.name), b)
				read, _ := readPart(table, filepath.Join(dir, b.name), b)
				p.Bytes = read.Bytes
				parts = append(parts, p)
			}
		}
		_, err := v.findBroken(table, dir, files)
		return err
	})
	return parts, err
}

func (v *Inventory) eachTable(f func(table, dir string, files tableFiles) error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	tables, err := v.tables()
	for table, dir := range tables {
		dir = filepath.Join(v.o.Dir, dir)
		files, failed := listTable(dir)
		if failed == nil {
			failed = f(table, dir, files)
		}
		err = errors.Join(err, failed)
	}
	return err
}

// Parts returns the listed parts, smallest first.
func (v *Inventory) Parts() []Part {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.SortedFunc(maps.Values(v.saved.Parts), func(a, b Part) int { return cmp.Compare(a.Bytes, b.Bytes) })
}

// Condemn makes the next Repair remove a part.
func (v *Inventory) Condemn(p Part) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.condemned[p.key()] = p
}

// NeedsRepair reports whether damage has been found since the last Repair.
func (v *Inventory) NeedsRepair() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.condemned) > 0
}

// Losses returns the losses that were not passed to Accept yet.
func (v *Inventory) Losses() []Loss {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.saved.Losses)
}

// Accept takes the directory as it is, with the given version of the engine. The caller must have verified that the engine
// can use it, and dealt with the given losses.
func (v *Inventory) Accept(library string, handled []Loss) error {
	d, err := readDefinitions(&v.o)
	if err != nil {
		return err
	}
	v.mu.Lock()
	v.saved.Losses = slices.DeleteFunc(v.saved.Losses, func(l Loss) bool { return slices.Contains(handled, l) })
	v.saved.Library, v.saved.Definitions, v.dirty = library, d, true
	v.mu.Unlock()
	return v.Update()
}

// Update adds the parts that are new, and drops those that the engine has replaced or deleted.
func (v *Inventory) Update() error {
	err := v.eachTable(func(table, dir string, files tableFiles) error {
		v.findMissing(table, files)
		for _, b := range files.parts {
			if v.saved.Parts[table+"/"+b.name].Sum != 0 || replaced(b, files.parts) {
				continue
			}
			p, err := readPart(table, filepath.Join(dir, b.name), b)
			if err == nil {
				v.saved.Parts[p.key()], v.dirty = p, true
			} else if !damaged(err) {
				return err
			}
		}
		return nil
	})
	v.mu.Lock()
	defer v.mu.Unlock()
	return errors.Join(err, v.save())
}

package offline

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func retainedFiles(dir string) ([]shard.RetainedFile, error) {
	return shard.VerifyRetained(tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: dir}), dir)
}

// verifyRetained verifies the files of messages that outlived their segment.
func verifyRetained(out io.Writer, dir string) error {
	files, errs := retainedFiles(dir)
	for _, f := range files {
		switch {
		case f.Offloaded:
			fmt.Fprintf(out, "%s is offloaded to log.store and was not verified\n", f.Path)
		case f.Err != nil:
			errs = errors.Join(errs, fmt.Errorf("%s: %w", f.Path, f.Err))
		default:
			fmt.Fprintf(out, "%s: %s: ok\n", f.Path, format.Plural(f.Messages, "message"))
		}
	}
	if slices.ContainsFunc(files, shard.RetainedFile.Damaged) {
		return fmt.Errorf("%w\na cluster repairs this itself; on a single node, stop it and run: contrail log salvage %s", errs, dir)
	}
	if errs != nil {
		return errs
	}
	for range 3 { // a running node may delete or rewrite a file during the check
		if errs = verifyComplete(dir); errs == nil {
			break
		}
	}
	return errs
}

// verifyComplete checks that no file was lost together with its index. It opens the log again, because a running node may
// have deleted messages while the files were verified.
func verifyComplete(dir string) error {
	l, err := openLog(dir)
	if err != nil {
		return err
	}
	defer l.Close()
	err = shard.VerifyComplete(tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: dir}), dir, l)
	if errors.Is(err, shard.ErrGap) {
		return fmt.Errorf("%w\na cluster repairs this itself; on a single node, restore a backup, or reset the groups past the gap", err)
	}
	return err
}

func salvageRetained(out io.Writer, dir string) error {
	files, errs := retainedFiles(dir)
	for _, f := range files {
		if !f.Damaged() {
			errs = errors.Join(errs, f.Err)
			continue
		}
		saved, lost, err := shard.SalvageRetained(vfs.OS{}, f.Path)
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s: %w", f.Path, err))
			continue
		}
		fmt.Fprintf(out, "%s: saved %s\n", f.Path, format.Plural(saved, "message"))
		for _, r := range lost {
			if r.Topic == "" {
				fmt.Fprintf(out, "  lost up to %s of lite topics; a group that reaches one waits there until you reset its offset\n",
					format.Plural(r.To, "message"))
				continue
			}
			fmt.Fprintf(out, "  lost offsets %d to %d in queue %d of %s; when a group reaches them, contrail cluster status shows how to skip them\n",
				r.From, r.To-1, r.QueueID, r.Topic)
		}
	}
	if errs == nil && !slices.ContainsFunc(files, shard.RetainedFile.Damaged) {
		fmt.Fprintf(out, "%s has %s of long-kept messages or dead letters, and none is damaged.\n"+
			"A file that was lost with its index cannot be salvaged: restore a backup, or reset the groups past the gap.\n",
			dir, format.Plural(len(files), "file"))
	}
	return errs
}

package certs

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Interval is how often the certificate files are read. Unlike change notifications, polling works on every
// file system and with the symbolic links through which Kubernetes updates a Secret. Tests change the interval.
var Interval = 5 * time.Second

// A Set holds a node's certificates.
type Set struct {
	ByUse map[string]*Source // does not change once the node serves
	Log   *slog.Logger
}

// Load opens all files.
func (s *Set) Load(all []Files) error {
	s.ByUse = map[string]*Source{}
	for _, files := range all {
		source, err := Open(files)
		if err != nil {
			return err
		}
		s.ByUse[files.Use] = source
		s.logCertificate("certificate loaded", source.Status())
	}
	return nil
}

func (s *Set) logCertificate(event string, c inspect.Certificate) {
	expires := time.UnixMilli(c.ExpiresAt).UTC()
	log := s.Log.With("use", c.Use, "file", c.File, "subject", c.Subject, "expires", expires)
	log.Info(event)
	if time.Now().After(expires) {
		log.Error("the certificate has expired, so peers that verify it cannot connect")
	}
}

// Status describes the certificates that this node presents, sorted by use.
func (s *Set) Status() (all []inspect.Certificate) {
	for _, use := range slices.Sorted(maps.Keys(s.ByUse)) {
		all = append(all, s.ByUse[use].Status())
	}
	return all
}

// Watch reloads the certificates periodically and on each signal, until stop is called.
func (s *Set) Watch(hangups <-chan os.Signal) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	tick := time.NewTicker(Interval)
	go func() {
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				s.reload(false)
			case <-hangups:
				s.Log.Info("SIGHUP received: reloading certificates; changes to the configuration file need a restart")
				s.reload(true)
			case <-ctx.Done():
				return
			}
		}
	}()
	return cancel // a read from a hung mount must not delay shutdown
}

// reload reads all certificate files. It logs only changes, unless an operator requested the reload.
func (s *Set) reload(requested bool) {
	for _, source := range s.ByUse {
		before := source.Status()
		switch replaced, err := source.Reload(time.Now()); {
		case replaced:
			s.logCertificate("certificate reloaded", source.Status())
		case err != nil:
			if requested || err.Error() != before.ReloadError {
				s.Log.Error("cannot reload the certificate; the previous one stays in use", "use", before.Use, "err", err)
			}
		case requested && !before.Generated, before.ReloadError != "":
			s.logCertificate("certificate unchanged", before)
		}
	}
}

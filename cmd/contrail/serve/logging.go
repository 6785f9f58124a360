package serve

import (
	"io"
	"log/slog"
	"os"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"google.golang.org/grpc/grpclog"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// redirectLibraryLogs makes the libraries that print text to standard error use the node's format, if that is JSON.
// As by default, they print only errors.
func redirectLibraryLogs(l config.Logging) {
	if !l.JSON() {
		return
	}
	l.Level = "error"
	handler := l.Logger(os.Stderr).Handler()
	otel.SetLogger(logr.FromSlogHandler(handler))
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, slog.NewLogLogger(handler, slog.LevelError).Writer()))
}

// exitIfJSON logs the error that ends a node and exits, if the node's format is JSON. Otherwise it returns the error,
// which main prints as it does for any command.
func exitIfJSON(l config.Logging, err error) error {
	if err != nil && l.JSON() {
		l.Logger(os.Stderr).Error("the node failed", "err", err)
		os.Exit(1)
	}
	return err
}

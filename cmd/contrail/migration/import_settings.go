package migration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// outcomeDiffers is the outcome for a broker setting that has a different value in this cluster.
// Import cannot change it, because it comes from the configuration file.
const outcomeDiffers = "other here"

// settings returns a result for each broker setting that differs between a source broker and
// this cluster.
func (t *importer) settings(in []inspect.BrokerGroup) ([]importResult, error) {
	b, err := admin.RequestGroup(&in[0], wire.BrokerConfig, nil)
	if err != nil {
		return nil, err
	}
	here := rocketmq.ParseProperties(b)
	masters, err := t.from.Masters()
	if err != nil {
		return nil, err
	}
	var out []importResult
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		b, err := t.from.Request(masters[name], wire.BrokerConfig)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		exists := rocketmq.ParseProperties(b)
		for _, name := range rocketmq.DifferentSettings(exists, here) {
			theirs, ours := exists[name], here[name]
			r := importResult{"setting", name, outcomeDiffers, theirs, fmt.Sprintf("%s here (%s)", ours,
				remoting.EquivalentSetting(name))}
			if !slices.Contains(out, r) {
				out = append(out, r)
			}
		}
	}
	return out, nil
}

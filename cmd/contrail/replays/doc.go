// Package replays implements "contrail replay", which previews, starts and controls the replays that the nodes run.
package replays

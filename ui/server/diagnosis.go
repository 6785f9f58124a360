package server

import "github.com/labstack/echo/v4"

// diagnosis is the part of the console that says why: what groups and messages have in common, who is slow, what
// changed, and which way a key took. It has all that a Server has.
type diagnosis struct{ *Server }

// reads are its answers by their paths.
func (s diagnosis) reads() map[string]echo.HandlerFunc {
	return map[string]echo.HandlerFunc{
		"/groups/:group/work": s.groupWork, "/groups/:group/check": s.checkNow, "/groups/:group/checks": s.checks,
		"/groups/:group/checks/:id": s.checkReport, "/groups/:group/checks/:id/export": s.exportReport,
		"/dead-letters/:group/clusters": s.clusterLetters, "/keys/:key": s.keyJourney, "/explain": s.explain,
		"/find": s.find, "/findings": s.listFindings, "/review": s.review, "/review/export": s.exportReview,
		"/compare": s.compare, "/heatmap": s.heatMap, "/changes": s.whatChanged, "/map": s.trafficMap,
	}
}

// acts are what it changes.
func (s diagnosis) acts() map[string]echo.HandlerFunc {
	return map[string]echo.HandlerFunc{
		"/groups/:group/checks": s.checkGroup, "/groups/:group/checks/:id/delete": s.deleteReport,
		"/changes": s.postChange,
	}
}

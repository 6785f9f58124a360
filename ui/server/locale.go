package server

import (
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// localeOf returns the locale that a request names in api.LanguageHeader and api.ZoneHeader. Accept-Language is
// ignored, because HTTP libraries set it by themselves and existing scripts expect English.
func localeOf(c echo.Context) (catalog.Locale, error) {
	h := c.Request().Header
	l, err := catalog.ParseLanguage(h.Get(api.LanguageHeader))
	if err != nil {
		return l, badParam(api.LanguageHeader, h.Get(api.LanguageHeader), "en or zh")
	}
	if offset := h.Get(api.ZoneHeader); offset != "" {
		t, err := time.Parse("Z07:00", offset)
		if err != nil {
			return l, badParam(api.ZoneHeader, offset, "an offset from UTC, such as +08:00")
		}
		_, seconds := t.Zone()
		l.Zone = time.FixedZone(offset, seconds)
	}
	return l, nil
}

package config

import (
	"reflect"
	"strings"
)

type field struct {
	name  string
	t     reflect.Type
	index []int
}

// fields returns a struct's settings by their YAML names, including those of inlined structs.
func fields(t reflect.Type) (all []field) {
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		switch {
		case options == "inline":
			for _, inner := range fields(f.Type) {
				inner.index = append([]int{i}, inner.index...)
				all = append(all, inner)
			}
		case name != "" && name != "-":
			all = append(all, field{name, f.Type, []int{i}})
		}
	}
	return all
}

// names returns the dotted names of all settings in a struct. [] stands for a list element, and * for a map key.
func names(t reflect.Type) (all []string) {
	var walk func(t reflect.Type, path string)
	walk = func(t reflect.Type, path string) {
		if path != "" {
			all = append(all, path)
		}
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		switch {
		case reflect.PointerTo(t).Implements(unmarshaler):
		case t.Kind() == reflect.Struct:
			for _, f := range fields(t) {
				walk(f.t, under(path, f.name))
			}
		case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
			walk(t.Elem(), path+"[]")
		case t.Kind() == reflect.Map && t.Elem().Kind() == reflect.Struct:
			walk(t.Elem(), path+".*")
		}
	}
	walk(t, "")
	return all
}

// maxTypos is the largest edit distance for a suggestion.
const maxTypos = 2

// nearest returns the setting that was probably meant, or "" if none is close. It ignores case, - and _. The smallest
// edit distance wins, and ties go to a setting in the same group.
func nearest(name string, settings []string) string {
	group, own := cut(name)
	best, least := "", 1<<10
	for _, s := range settings {
		in, last := cut(s)
		cost := 4 * distance(plain(own), plain(last))
		if cost > 4*min(maxTypos, (len(own)+1)/3) {
			continue
		}
		if plain(in) != plain(group) {
			cost += 2
		}
		if cost < least {
			best, least = s, cost
		}
	}
	return best
}

func cut(name string) (group, own string) {
	i := strings.LastIndexByte(name, '.')
	return name[:max(i, 0)], name[i+1:]
}

var separators = strings.NewReplacer("-", "", "_", "", " ", "")

func plain(name string) string { return strings.ToLower(separators.Replace(name)) }

// distance returns the edit distance, counting insertions, deletions, substitutions and swaps of adjacent letters.
func distance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			change := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				change++
			}
			rows[i][j] = min(rows[i-1][j]+1, rows[i][j-1]+1, change)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}

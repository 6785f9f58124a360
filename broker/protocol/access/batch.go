package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// SetUsers sets each listed user to exactly the given type, state, teams and policies, and leaves all others alone. It
// creates those that do not exist, and only they take the secret from the list. If one is invalid, nothing changes.
func (r Rules) SetUsers(users []User) (Rules, error) {
	next, seen := Rules{Version: r.Version, Users: slices.Clone(r.Users)}, map[string]bool{}
	for _, u := range users {
		if seen[u.Name] {
			return r, fmt.Errorf("user %.80q appears twice", u.Name)
		}
		seen[u.Name] = true
		i, exists := r.find(u.Name)
		if exists {
			u.Secret, u.Epoch = r.Users[i].Secret, r.Users[i].Epoch
		}
		u, err := u.normalize()
		switch {
		case err != nil:
			return r, err
		case exists && equal(r.Users[i].sorted(), u.sorted()):
			continue
		case u.Super && slices.ContainsFunc(slices.Concat(u.Policies, u.Defaults), func(p Policy) bool { return p.Deny }):
			return r, fmt.Errorf("user %s is a super user, so deny policies do not apply to it", u.Name)
		case exists:
			next.Users[i] = u
		default:
			next.Users = append(next.Users, u)
		}
		next.Version = r.Version + 1
	}
	slices.SortFunc(next.Users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	enabledSuper := func(u User) bool { return u.Super && !u.Disabled }
	// The secret of a new user is random, so it cannot sign in until another super user has replaced that secret.
	usableSuper := func(u User) bool {
		_, existed := r.find(u.Name)
		return existed && enabledSuper(u)
	}
	switch {
	case len(next.Users) > MaxUsers:
		return r, fmt.Errorf("%d users exceed the limit of %d", len(next.Users), MaxUsers)
	case slices.ContainsFunc(r.Users, enabledSuper) && !slices.ContainsFunc(next.Users, usableSuper):
		return r, errors.New("no enabled super user with a known secret would be left: " +
			"create the new one and set its secret first")
	}
	if err := next.checkSize(); err != nil {
		return r, err
	}
	return next, nil
}

// normalize validates u, and returns it as creating it and adding its policies would store it.
func (u User) normalize() (User, error) {
	alone, err := Rules{}.PutUser(User{Name: u.Name, Secret: u.Secret, Epoch: u.Epoch, Disabled: u.Disabled, Teams: u.Teams})
	if err != nil {
		return u, err
	}
	for _, defaults := range []bool{false, true} {
		list := *u.list(defaults)
		if alone, err = alone.PutPolicies(u.Name, defaults, list, false); err != nil {
			return u, fmt.Errorf("user %s: %w", u.Name, err)
		}
		if len(*alone.Users[0].list(defaults)) < len(list) {
			return u, fmt.Errorf("user %s has two policies for one resource", u.Name)
		}
	}
	alone.Users[0].Super = u.Super
	return alone.Users[0], nil
}

// sorted returns u with its policies sorted by resource. Their order has no effect.
func (u User) sorted() User {
	byResource := func(a, b Policy) int { return cmp.Compare(a.Resource, b.Resource) }
	u.Policies = slices.SortedFunc(slices.Values(u.Policies), byResource)
	u.Defaults = slices.SortedFunc(slices.Values(u.Defaults), byResource)
	return u
}

// Differences describes how u differs from old, with one line for each setting or policy.
func (u User) Differences(old User) (lines []string) {
	add := func(name string, before, after any) {
		if a, b := fmt.Sprint(before), fmt.Sprint(after); a != b {
			lines = append(lines, fmt.Sprintf("%s: %s -> %s", name, a, b))
		}
	}
	add("super", old.Super, u.Super)
	add("disabled", old.Disabled, u.Disabled)
	add("teams", old.Teams, u.Teams)
	for i, suffix := range []string{"", " (default)"} {
		before, after := *old.list(i == 1), *u.list(i == 1)
		var resources []string
		for _, p := range slices.Concat(before, after) {
			resources = append(resources, p.Resource)
		}
		slices.Sort(resources)
		for _, resource := range slices.Compact(resources) {
			add(resource+suffix, describePolicy(before, resource), describePolicy(after, resource))
		}
	}
	return lines
}

func describePolicy(list []Policy, resource string) string {
	if i := slices.IndexFunc(list, func(p Policy) bool { return p.Resource == resource }); i >= 0 {
		return list[i].String()
	}
	return "none"
}

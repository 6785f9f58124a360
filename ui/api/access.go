package api

// Access lists the cluster's users and the requests that access control rejected.
type Access struct {
	Mode    string       `json:"mode"`    // off, observe or enforce
	Users   []AccessUser `json:"users"`   // all users
	Unknown int64        `json:"unknown"` // unauthenticated requests to this node since it started
	// Requests to this node since it started that the user was not permitted to make.
	Forbidden int64 `json:"forbidden"`
	// Clients that this node rejected, or would have rejected in observe mode, newest first.
	Refused []RefusedClient `json:"refused"`
}

// AccessUser is a user and its policies.
type AccessUser struct {
	Name     string         `json:"name"`            // user name
	Super    bool           `json:"super"`           // whether the user has every permission
	Disabled bool           `json:"disabled"`        // whether the user is disabled
	Policies []AccessPolicy `json:"policies"`        // the user's policies
	Teams    []string       `json:"teams,omitempty"` // the teams of which the user is a member
}

// AccessPolicy allows or denies actions on a resource.
type AccessPolicy struct {
	Resource string   `json:"resource"` // for example Topic:orders, Topic:ord*, Group:billing, Cluster:* or *
	Actions  []string `json:"actions"`  // any of Pub, Sub, Create, Update, Delete, Get, List and All
	From     []string `json:"from"`     // source addresses or networks; empty matches all
	Deny     bool     `json:"deny"`     // whether the policy denies rather than allows
	Default  bool     `json:"default"`  // whether it applies only if no other policy matches
}

// RefusedClient describes the latest rejection of a client.
type RefusedClient struct {
	At    int64  `json:"at"`    // time of the rejection, Unix ms
	Addr  string `json:"addr"`  // client address
	Text  string `json:"text"`  // reason for the rejection
	Count int64  `json:"count"` // number of rejected requests
}

// Values of AccessChange.Act.
const (
	AccessCreate  = "create"
	AccessDelete  = "delete"
	AccessEnable  = "enable"
	AccessDisable = "disable"
	AccessSecret  = "set-secret"
	AccessTeams   = "set-teams"
	AccessAllow   = "allow"
	AccessDeny    = "deny"
	AccessRevoke  = "revoke"
)

// AccessChange is a request to change a user.
type AccessChange struct {
	Act      string   `json:"act"`                // create, delete, enable, disable, set-secret, set-teams, allow, deny or revoke
	Super    bool     `json:"super,omitempty"`    // for create, whether to make a super user
	Resource string   `json:"resource,omitempty"` // the resource for allow, deny and revoke
	Actions  []string `json:"actions,omitempty"`  // the actions for allow and deny
	From     []string `json:"from,omitempty"`     // the source addresses or networks for allow and deny
	Teams    []string `json:"teams,omitempty"`    // for create and set-teams, all teams of the user
}

// AccessChanged is the result of changing a user.
type AccessChanged struct {
	Secret string `json:"secret,omitempty"` // the generated secret, if any; it cannot be retrieved again
}

// ApplyUsers is a request to set several users to exactly the listed settings and policies.
type ApplyUsers struct {
	Users  []AccessUser `json:"users"`            // those that do not exist are created with a random secret
	DryRun bool         `json:"dryRun,omitempty"` // reports the changes without making them
}

// UsersApplied is the result of ApplyUsers.
type UsersApplied struct {
	Changes []UserApplied `json:"changes"` // one for each user that is new or differs
}

// UserApplied describes the change to one user.
type UserApplied struct {
	Name        string   `json:"name"`        // user name
	Action      string   `json:"action"`      // create or update
	Differences []string `json:"differences"` // one line for each setting or policy that differs
}

// AccessRight is the result of a permission check.
type AccessRight struct {
	Allowed bool   `json:"allowed"` // whether the user may perform the action
	Why     string `json:"why"`     // the policy or other reason that decided
}

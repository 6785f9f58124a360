package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// This file reads which clients an Apache broker admits.

// plainACLConfig is the request GET_BROKER_CLUSTER_ACL_CONFIG of ACL 1.0. Later releases have removed it.
const plainACLConfig = 54

// accessRisks returns the ways in which Contrail could reject a client of the topics that Apache admits. The brokers' topics must
// be loaded.
func (p *plan) accessRisks(topics []string) (risks []risk, err error) {
	if !p.Guard.Enforces() {
		return nil, nil
	}
	for _, b := range p.old {
		readers := map[string][]string{}
		for _, name := range topics {
			if b.topics[name].Name == "" {
				continue
			}
			if readers[name], err = b.readerNames(name, p.step.IgnoreGroups); err != nil {
				return nil, err
			}
		}
		if len(readers) == 0 {
			continue
		}
		theirs, err := b.admission()
		if err != nil {
			return nil, err
		}
		risks = append(risks, theirs.compare(p.Guard, readers, p.src.AccessKey)...)
	}
	return risks, nil
}

// admission reads the broker's access control.
func (s *server) admission() (a admission, err error) {
	config, err := s.config()
	if err != nil {
		return a, err
	}
	a.broker = s.name
	switch {
	case config["authenticationEnabled"] == "true" && !s.before("V5_2_1"):
		err = s.readUsers(&a, config)
	case config["aclEnable"] == "true":
		err = s.readPlainACL(&a)
	default:
		a.open = true
	}
	if err != nil && !down(err) {
		return admission{broker: s.name, unreadable: err.Error()}, nil
	}
	return a, err
}

// readUsers reads ACL 2.0.
func (s *server) readUsers(a *admission, config map[string]string) error {
	var users []struct{ Username, Password, UserType, UserStatus string }
	if err := s.get(&users, wire.ListUsers); err != nil {
		return err
	}
	body, err := s.request(wire.ListACLs)
	if err != nil {
		return err
	}
	policies, err := remoting.ParseACLs(body)
	if err != nil {
		return fmt.Errorf("cannot parse the policies of %s: %w", s.name, err)
	}
	a.exemptRequests = config["authenticationWhitelist"]
	unchecked := config["authorizationEnabled"] != "true" || config["authorizationWhitelist"] != ""
	for _, u := range users {
		if strings.EqualFold(u.UserStatus, "disable") {
			continue
		}
		rights := policies[u.Username]
		rights.Name, rights.Super = u.Username, unchecked || strings.EqualFold(u.UserType, "Super")
		a.users = append(a.users, apacheUser{rights, u.Password})
	}
	return nil
}

// readPlainACL reads ACL 1.0.
func (s *server) readPlainACL(a *admission) error {
	var acl struct {
		GlobalWhiteAddrs   []string
		PlainAccessConfigs []rocketmq.PlainAccount
	}
	if err := s.get(&acl, plainACLConfig); err != nil {
		return err
	}
	rules := rocketmq.PlainRules{UnlimitedAdmins: !s.before("V5_1_1"), ChecksEverySend: s.before("V4_9_4")}
	a.addresses = acl.GlobalWhiteAddrs
	for _, account := range acl.PlainAccessConfigs {
		a.addresses = append(a.addresses, account.WhiteRemoteAddress)
		rights, _ := account.Rights(rules)
		a.users = append(a.users, apacheUser{rights, account.SecretKey})
	}
	a.addresses = slices.DeleteFunc(a.addresses, func(text string) bool { return strings.TrimSpace(text) == "" })
	return nil
}

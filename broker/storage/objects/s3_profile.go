package objects

import (
	"bufio"
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

const defaultProfile = "default"

// awsProfile holds the settings of a profile in the AWS CLI's files. The SDK's reader is of no use for this, because it
// drops the settings that it overrules, and returns nothing for a profile that it rejects.
type awsProfile struct {
	name     string
	settings map[string]string
}

func readActiveProfile() awsProfile {
	p := awsProfile{name: cmp.Or(os.Getenv("AWS_PROFILE"), defaultProfile), settings: map[string]string{}}
	readProfile(awsCredentialsFile(), p.name, p.settings)
	delete(p.settings, "region") // a bucket's region comes only from the config file
	readProfile(awsConfigFile(), p.name, p.settings)
	return p
}

func (p awsProfile) hasOwnCredentials() bool {
	return cmp.Or(p.settings["aws_access_key_id"], p.settings["sso_role_name"], p.settings["credential_process"]) != ""
}

func (p awsProfile) hasIdentity() bool { return p.hasOwnCredentials() || p.settings["role_arn"] != "" }

// hasRoleWithoutSource reports whether the profile leaves it to the platform to supply the identity that assumes its role.
func (p awsProfile) hasRoleWithoutSource() bool {
	return p.settings["role_arn"] != "" && cmp.Or(p.settings["source_profile"], p.settings["web_identity_token_file"]) == ""
}

func awsConfigFile() string { return cmp.Or(os.Getenv("AWS_CONFIG_FILE"), inAWSDirectory("config")) }

func awsCredentialsFile() string {
	return cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), inAWSDirectory("credentials"))
}

func inAWSDirectory(name string) string {
	home, _ := os.UserHomeDir()
	return filepath.Join(home, ".aws", name)
}

// readProfile adds the profile want to settings, if the file can be opened.
func readProfile(file, want string, settings map[string]string) {
	f, err := os.Open(file)
	if err != nil {
		return
	}
	defer f.Close()
	active := false
	for lines := bufio.NewScanner(f); lines.Scan(); {
		line := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "\ufeff"))
		if section, ok := strings.CutPrefix(line, "["); ok {
			section, _, _ = strings.Cut(section, "]")
			active = strings.TrimSpace(strings.TrimPrefix(section, "profile ")) == want
		} else if name, value, ok := strings.Cut(line, "="); ok && active {
			value, _, _ = strings.Cut(strings.TrimSpace(value), " ") // a comment may follow
			settings[strings.ToLower(strings.TrimSpace(name))] = value
		}
	}
}

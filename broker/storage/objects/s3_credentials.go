package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	exchangeTimeout = 20 * time.Second // for a request for temporary credentials
	metadataTimeout = 2 * time.Second  // outside EC2, the instance metadata service may never respond
	lookupPause     = 10 * time.Second // after a failed lookup
	maxRoleChain    = 5                // profiles that name each other in source_profile
)

// errNoCredentials means that a bucket rejected a request that was sent unsigned, because no credentials were found.
var errNoCredentials = errors.New("no credentials for the bucket")

var errNoSource = errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (docs/backup.md)")

var amazonHost = regexp.MustCompile(`(?i)\.(amazonaws\.(com|com\.cn|eu)|api\.aws)\.?$`)

// credentialChain is a credentials.Provider that tries the environment, the profile and the platform's role. Unlike the
// library's chain, it remembers why it failed, and keeps valid credentials if it cannot renew them. Without credentials,
// requests are unsigned, which a bucket may allow.
//
// The lock of credentials.Credentials guards all fields except missing.
type credentialChain struct {
	host, region string // of the bucket

	value   credentials.Value
	source  credentials.Provider  // nil if the last lookup failed
	retryAt time.Time             // when to repeat a failed lookup
	missing atomic.Pointer[error] // why requests are unsigned, or nil
}

// IsExpired implements credentials.Provider. Temporary credentials count as expired after 80% of their lifetime.
func (c *credentialChain) IsExpired() bool {
	if c.source == nil {
		return !time.Now().Before(c.retryAt)
	}
	return c.source.IsExpired()
}

// Retrieve implements credentials.Provider.
func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(&credentials.CredContext{})
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *credentialChain) RetrieveWithCredContext(request *credentials.CredContext) (credentials.Value, error) {
	ctx := cmp.Or(request.Context, context.Background())
	// The bucket's own client would deadlock, because vendorTransport needs the credentials.
	source, value, err := c.lookUp(&credentials.CredContext{Context: ctx, Client: &http.Client{Timeout: exchangeTimeout}})
	if err == nil {
		c.source, c.value = source, value
		c.missing.Store(nil)
		return value, nil
	}
	if ctx.Err() != nil { // this says nothing about the source, so other requests must not pause
		return credentials.Value{}, context.Cause(ctx)
	}
	c.source, c.retryAt = nil, time.Now().Add(lookupPause)
	stillValid := c.value.AccessKeyID != "" && (c.value.Expiration.IsZero() || time.Now().Before(c.value.Expiration))
	if stillValid {
		slog.Warn("cannot renew the bucket's credentials; using the current ones until they expire", "err", err)
		return c.value, nil
	}
	c.missing.Store(&err)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// lookUp returns the credentials of the first source that is configured. If that source fails, no later one is tried,
// because it would be another identity.
func (c *credentialChain) lookUp(cc *credentials.CredContext) (credentials.Provider, credentials.Value, error) {
	if source, value, err := retrieve(cc, &credentials.EnvAWS{}); err == nil {
		return source, value, nil
	}
	source, value, err := c.fromProfile(cc, activeProfile(), maxRoleChain)
	if err == nil {
		return source, value, nil
	}
	p := awsProfile(activeProfile())
	hasIdentity := cmp.Or(p["role_arn"], p["credential_process"], p["sso_role_name"], p["aws_access_key_id"]) != ""
	unreadable := activeProfile() != "default" && !errors.Is(err, errNoSource)
	if hasIdentity || unreadable {
		return nil, value, fmt.Errorf("AWS profile %s: %w", activeProfile(), err)
	}
	return c.fromPlatform(cc)
}

func retrieve(cc *credentials.CredContext, source credentials.Provider) (credentials.Provider, credentials.Value, error) {
	value, err := source.RetrieveWithCredContext(cc)
	if err == nil && (value.AccessKeyID == "" || value.SecretAccessKey == "") {
		err = errNoSource
	}
	return source, value, err
}

// fromProfile returns a profile's own credentials, or else assumes its role.
func (c *credentialChain) fromProfile(cc *credentials.CredContext, name string, depth int) (credentials.Provider, credentials.Value, error) {
	source, value, err := retrieve(cc, &credentials.FileAWSCredentials{Profile: name})
	if err == nil {
		return source, value, nil
	}
	p := awsProfile(name)
	switch {
	case p["role_arn"] == "":
	case p["web_identity_token_file"] != "":
		return retrieve(cc, &credentials.STSWebIdentity{STSEndpoint: c.tokenService(), RoleARN: p["role_arn"],
			GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
				token, err := os.ReadFile(p["web_identity_token_file"])
				return &credentials.WebIdentityToken{Token: string(token)}, err
			}})
	case depth == 0:
		err = fmt.Errorf("source_profile leads through more than %d profiles", maxRoleChain)
	case p["source_profile"] != "":
		_, value, err = c.fromProfile(cc, p["source_profile"], depth-1)
	default: // credential_source
		_, value, err = c.fromPlatform(cc)
	}
	if err != nil {
		return nil, value, err
	}
	return retrieve(cc, &credentials.STSAssumeRole{STSEndpoint: c.tokenService(), Options: credentials.STSAssumeRoleOptions{
		AccessKey: value.AccessKeyID, SecretKey: value.SecretAccessKey, SessionToken: value.SessionToken, Location: c.tokenRegion(),
		RoleARN: p["role_arn"], RoleSessionName: cmp.Or(p["role_session_name"], "contrail"), ExternalID: p["external_id"],
	}})
}

// fromPlatform returns the credentials of the service account's, the container's or the instance's role.
func (c *credentialChain) fromPlatform(cc *credentials.CredContext) (credentials.Provider, credentials.Value, error) {
	name, role := c.platformRole()
	if role == nil {
		return nil, credentials.Value{}, errNoSource
	}
	source, value, err := retrieve(cc, role)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return source, value, err
}

// platformRole returns the role that the environment selects, or nil. The library selects by the same variables, but
// ignores those that redirect or disable a service.
func (c *credentialChain) platformRole() (name string, role *credentials.IAM) {
	direct := &http.Transport{DisableKeepAlives: true} // local services must not be reached through HTTP_PROXY
	metadata := os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return "web identity for role " + os.Getenv("AWS_ROLE_ARN"), &credentials.IAM{Endpoint: c.tokenService()}
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return "container credentials", &credentials.IAM{Client: &http.Client{Transport: direct, Timeout: exchangeTimeout}}
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return "", nil
	case metadata == "" && !amazonHost.MatchString(c.host):
		return "", nil // another vendor's store would reject the instance's role, even if it accepts unsigned requests
	}
	return "AWS_ACCESS_KEY_ID is not set, and the instance has no usable role", &credentials.IAM{
		Endpoint: strings.TrimSuffix(metadata, "/"), Client: &http.Client{Transport: direct, Timeout: metadataTimeout}}
}

func (c *credentialChain) tokenRegion() string {
	return cmp.Or(os.Getenv("AWS_REGION"), c.region, awsProfile(activeProfile())["region"], "us-east-1")
}

// tokenService returns the URL of the Security Token Service.
func (c *credentialChain) tokenService() string {
	region := c.tokenRegion()
	regional := "https://sts." + region + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		regional += ".cn"
	}
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"), regional)
}

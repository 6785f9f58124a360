package objects

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	webIdentityVariable = "AWS_WEB_IDENTITY_TOKEN_FILE"
	sessionName         = "contrail" // a role's trust policy may require it
)

var amazonHost = regexp.MustCompile(`(?i)\.(amazonaws\.(com|com\.cn|eu)|api\.aws)\.?$`)

// awsIdentity finds credentials through the AWS SDK. If the SDK would choose another identity than released versions
// of Contrail do, it keeps theirs and logs a warning, because an upgrade must not cost a backup its rights.
type awsIdentity struct {
	host, region string // of the bucket
	warning      sync.Once
}

// lookUp rereads the environment and the AWS CLI's files, and returns the credentials that they lead to.
func (a *awsIdentity) lookUp(ctx context.Context) (aws.Credentials, error) {
	// Keys in the environment work even if a profile or an unrelated variable is invalid.
	if env, _ := config.NewEnvConfig(); env.Credentials.HasKeys() {
		return env.Credentials, nil
	}
	profile := readActiveProfile()
	found, err := a.retrieve(ctx, profile)
	switch {
	case err == nil:
		return found, nil
	case profile.hasIdentity():
		return found, fmt.Errorf("AWS profile %s: %w", profile.name, err)
	}
	return found, fmt.Errorf("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (docs/backup.md): %w", err)
}

func (a *awsIdentity) retrieve(ctx context.Context, profile awsProfile) (aws.Credentials, error) {
	if profile.hasOwnCredentials() && profile.settings["role_arn"] != "" {
		a.warn("the AWS profile has both credentials and role_arn, and Contrail uses the credentials; "+
			"to assume the role, move them to another profile and name that in source_profile", profile)
		return ownCredentials(ctx, profile)
	}
	if profile.settings["credential_process"] != "" && !hasShell() {
		return ownCredentials(ctx, profile)
	}
	if !profile.hasIdentity() && os.Getenv(webIdentityVariable) != "" && os.Getenv("AWS_ROLE_ARN") == "" && tokenEndpoint() != "" {
		return webIdentityWithoutRole(ctx)
	}
	if profile.hasRoleWithoutSource() && os.Getenv(webIdentityVariable) != "" {
		return a.roleFromWebIdentity(ctx, profile)
	}
	loaded, err := config.LoadDefaultConfig(ctx, append(a.serviceOptions(profile), a.profileOptions(profile)...)...)
	if err != nil {
		return aws.Credentials{}, err
	}
	return loaded.Credentials.Retrieve(ctx)
}

func (a *awsIdentity) warn(text string, profile awsProfile) {
	a.warning.Do(func() { slog.Warn(text, "profile", profile.name) })
}

// hasShell reports whether the SDK can start a credential_process. A minimal container image may have no shell.
func hasShell() bool {
	_, noShell := exec.LookPath("sh")
	_, noCmd := exec.LookPath("cmd.exe")
	return noShell == nil || noCmd == nil
}

// ownCredentials returns a profile's keys, or the credentials of its single sign-on or its process.
func ownCredentials(ctx context.Context, profile awsProfile) (aws.Credentials, error) {
	return retrieveFrom(ctx, &credentials.FileAWSCredentials{Profile: profile.name})
}

// webIdentityWithoutRole exchanges a token at a private token service. The SDK demands a role, but MinIO takes the rights
// from the token's claims.
func webIdentityWithoutRole(ctx context.Context) (aws.Credentials, error) {
	readToken := func() (*credentials.WebIdentityToken, error) {
		token, err := os.ReadFile(os.Getenv(webIdentityVariable))
		return &credentials.WebIdentityToken{Token: string(token)}, err
	}
	return retrieveFrom(ctx, &credentials.STSWebIdentity{STSEndpoint: tokenEndpoint(), GetWebIDTokenExpiry: readToken})
}

// roleFromWebIdentity assumes a profile's role with the web identity in the environment. The SDK would use the instance's
// role for that, which in Kubernetes is the node's instead of the pod's.
func (a *awsIdentity) roleFromWebIdentity(ctx context.Context, profile awsProfile) (aws.Credentials, error) {
	pod, err := config.LoadDefaultConfig(ctx, append(a.serviceOptions(profile), a.profileOptions(awsProfile{name: profile.name})...)...)
	if err != nil {
		return aws.Credentials{}, err
	}
	tokens := atConfiguredEndpoint(sts.NewFromConfig(pod))
	return stscreds.NewAssumeRoleProvider(tokens, profile.settings["role_arn"], func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName, o.Duration = cmp.Or(profile.settings["role_session_name"], sessionName), time.Hour
		if id := profile.settings["external_id"]; id != "" {
			o.ExternalID = &id
		}
	}).Retrieve(ctx)
}

// tokenEndpoint returns the URL of the token service, or "" if it is Amazon's.
func tokenEndpoint() string {
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"))
}

func retrieveFrom(ctx context.Context, source credentials.Provider) (aws.Credentials, error) {
	v, err := source.RetrieveWithCredContext(&credentials.CredContext{Context: ctx, Client: http.DefaultClient})
	return aws.Credentials{AccessKeyID: v.AccessKeyID, SecretAccessKey: v.SecretAccessKey, SessionToken: v.SessionToken,
		CanExpire: !v.Expiration.IsZero(), Expires: v.Expiration}, err
}

type sdkOption = func(*config.LoadOptions) error

// profileOptions tells the SDK which profile to read, and from which files.
func (a *awsIdentity) profileOptions(profile awsProfile) []sdkOption {
	if profile.name == defaultProfile && len(profile.settings) == 0 {
		// The SDK fails if a file is unreadable, or if AWS_PROFILE names a missing profile. The default one is optional.
		_ = os.Unsetenv("AWS_PROFILE")
		return []sdkOption{config.WithSharedConfigFiles([]string{}), config.WithSharedCredentialsFiles([]string{})}
	}
	// The config file is listed as a credentials file too, so that [name] works there like [profile name].
	options := []sdkOption{config.WithSharedCredentialsFiles([]string{awsConfigFile(), awsCredentialsFile()}),
		config.WithSharedConfigFiles([]string{awsConfigFile()})}
	// Naming the profile makes the SDK ignore both a web identity and AWS_DEFAULT_PROFILE.
	if os.Getenv(webIdentityVariable) != "" {
		if !profile.hasIdentity() {
			return options
		}
		a.warn("both an AWS profile and AWS_WEB_IDENTITY_TOKEN_FILE are set, and Contrail uses the profile; "+
			"to use the web identity, remove the profile", profile)
	}
	return append(options, config.WithSharedConfigProfile(profile.name))
}

// serviceOptions tells the SDK how to reach the services that issue credentials.
func (a *awsIdentity) serviceOptions(profile awsProfile) []sdkOption {
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.Proxy, t.DisableKeepAlives = proxyUnlessLocal, true
	})
	options := []sdkOption{
		config.WithHTTPClient(client),
		config.WithLogger(logging.Nop{}),
		config.WithRegion(cmp.Or(os.Getenv("AWS_REGION"), a.region, profile.settings["region"], "us-east-1")),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
			o.Duration = cmp.Or(o.Duration, time.Hour)
			if tokens, ok := o.Client.(*sts.Client); ok {
				o.Client = atConfiguredEndpoint(tokens)
			}
		}),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			if tokens, ok := o.Client.(*sts.Client); ok {
				o.Client = atConfiguredEndpoint(tokens)
			}
		}),
	}
	if !a.mayUseInstanceRole(profile) {
		options = append(options, config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	}
	return options
}

// atConfiguredEndpoint returns a client of the token service that honors AWS_ENDPOINT_URL. The SDK reads that variable
// only after it has made its client, and so would send a token that is meant for a private store to Amazon.
func atConfiguredEndpoint(tokens *sts.Client) *sts.Client {
	options := tokens.Options()
	if endpoint := os.Getenv("AWS_ENDPOINT_URL"); endpoint != "" && options.BaseEndpoint == nil {
		options.BaseEndpoint = &endpoint
	}
	return sts.New(options)
}

// mayUseInstanceRole reports whether to ask for the role of the EC2 instance. Another vendor's store would reject that
// role even if it accepts unsigned requests, so it is used there only if the configuration asks for it.
func (a *awsIdentity) mayUseInstanceRole(profile awsProfile) bool {
	asked := cmp.Or(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), profile.settings["ec2_metadata_service_endpoint"],
		profile.settings["credential_source"])
	return asked != "" || amazonHost.MatchString(a.host)
}

// awsLocalServices holds the IPv6 addresses of the services that an instance has to itself.
var awsLocalServices = netip.MustParsePrefix("fd00:ec2::/64")

// proxyUnlessLocal bypasses HTTP_PROXY for those services, because the proxy's machine would answer with its own role.
func proxyUnlessLocal(r *http.Request) (*url.URL, error) {
	address, err := netip.ParseAddr(r.URL.Hostname())
	if err == nil && (address.IsLinkLocalUnicast() || awsLocalServices.Contains(address)) {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

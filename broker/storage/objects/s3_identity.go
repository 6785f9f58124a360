package objects

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
)

const (
	webIdentityVariable = "AWS_WEB_IDENTITY_TOKEN_FILE"
	sessionName         = "contrail" // a role's trust policy may require it
)

var amazonHost = regexp.MustCompile(`(?i)\.(amazonaws\.(com|com\.cn|eu)|api\.aws)\.?$`)

// awsIdentity finds credentials through the AWS SDK.
type awsIdentity struct {
	host, region string // of the bucket
}

// activeProfile returns the profile that the SDK uses. It has no settings if it is missing or invalid.
func activeProfile(ctx context.Context) config.SharedConfig {
	env, _ := config.NewEnvConfig() // the SDK reports an invalid variable when it needs credentials
	profile, _ := config.LoadSharedConfigProfile(ctx, cmp.Or(env.SharedConfigProfile, config.DefaultSharedConfigProfile),
		func(o *config.LoadSharedConfigOptions) {
			o.ConfigFiles = []string{cmp.Or(env.SharedConfigFile, config.DefaultSharedConfigFilename())}
			o.CredentialsFiles = []string{cmp.Or(env.SharedCredentialsFile, config.DefaultSharedCredentialsFilename())}
		})
	return profile
}

// lookUp rereads the environment and the AWS CLI's files, and returns the credentials that they lead to.
func (a *awsIdentity) lookUp(ctx context.Context) (aws.Credentials, error) {
	// Keys in the environment work even if a profile or an unrelated variable is invalid.
	if env, _ := config.NewEnvConfig(); env.Credentials.HasKeys() {
		return env.Credentials, nil
	}
	found, err := a.retrieve(ctx, new(activeProfile(ctx)))
	if err != nil {
		err = fmt.Errorf("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (docs/backup.md): %w", err)
	}
	return found, err
}

func (a *awsIdentity) retrieve(ctx context.Context, profile *config.SharedConfig) (aws.Credentials, error) {
	hasWebIdentity := os.Getenv(webIdentityVariable) != ""
	if hasWebIdentity && os.Getenv("AWS_ROLE_ARN") == "" && tokenEndpoint() != "" {
		return webIdentityWithoutRole(ctx)
	}
	if !hasWebIdentity && profile.CredentialProcess != "" && !hasShell() {
		return runWithoutShell(ctx, profile.CredentialProcess)
	}
	loaded, err := config.LoadDefaultConfig(ctx, a.serviceOptions(profile)...)
	if err != nil {
		return aws.Credentials{}, err
	}
	return loaded.Credentials.Retrieve(ctx)
}

// hasShell reports whether the SDK can start a credential_process. A minimal container image may have no shell.
func hasShell() bool {
	_, noShell := exec.LookPath("sh")
	_, noCmd := exec.LookPath("cmd.exe")
	return noShell == nil || noCmd == nil
}

// runWithoutShell runs a credential_process whose arguments are separated by spaces.
func runWithoutShell(ctx context.Context, command string) (aws.Credentials, error) {
	words := strings.Fields(command)
	build := func(ctx context.Context) (*exec.Cmd, error) {
		return exec.CommandContext(ctx, words[0], words[1:]...), nil
	}
	return processcreds.NewProviderCommand(processcreds.NewCommandBuilderFunc(build)).Retrieve(ctx)
}

// webIdentityWithoutRole exchanges a token at a private token service. The SDK demands a role, but MinIO takes the rights
// from the token's claims.
func webIdentityWithoutRole(ctx context.Context) (aws.Credentials, error) {
	tokens := sts.New(sts.Options{BaseEndpoint: new(tokenEndpoint()), Region: defaultRegion})
	token := stscreds.IdentityTokenFile(os.Getenv(webIdentityVariable))
	return stscreds.NewWebIdentityRoleProvider(tokens, "", token).Retrieve(ctx)
}

// tokenEndpoint returns the URL of the token service, or "" if it is Amazon's.
func tokenEndpoint() string {
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"))
}

type sdkOption = func(*config.LoadOptions) error

// serviceOptions tells the SDK how to reach the services that issue credentials.
func (a *awsIdentity) serviceOptions(profile *config.SharedConfig) []sdkOption {
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.Proxy, t.DisableKeepAlives = proxyUnlessLocal, true
	})
	options := []sdkOption{
		config.WithHTTPClient(client),
		config.WithLogger(logging.Nop{}),
		config.WithRegion(cmp.Or(os.Getenv("AWS_REGION"), a.region, profile.Region, defaultRegion)),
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
func (a *awsIdentity) mayUseInstanceRole(profile *config.SharedConfig) bool {
	asked := cmp.Or(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), profile.EC2IMDSEndpoint, profile.CredentialSource)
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

package objects

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// regionalHosts match the endpoints whose name has the region, which they capture. All of them prefer or require the
// bucket in the host name.
var regionalHosts = []*regexp.Regexp{
	regexp.MustCompile(`(?:^|\.)s3(?:-fips)?(?:\.dualstack)?[.-]([a-z]+(?:-[a-z]+)+-\d+)(?:\.vpce)?\.amazonaws\.(?:com|com\.cn|eu)$`),
	regexp.MustCompile(`^(?:s3\.)?oss-([a-z0-9-]+?)(?:-internal)?\.aliyuncs\.com$`),           // Aliyun OSS
	regexp.MustCompile(`^obs\.([a-z0-9-]+)\.myhuaweicloud\.(?:com|eu)$`),                      // Huawei OBS
	regexp.MustCompile(`^cos(?:-internal)?\.([a-z0-9-]+)\.(?:myqcloud\.com|tencentcos\.cn)$`), // Tencent COS
}

// regionInName returns the region that an endpoint's host names, or "".
func regionInName(host string) string {
	for _, pattern := range regionalHosts {
		if m := pattern.FindStringSubmatch(strings.ToLower(host)); m != nil {
			return m[1]
		}
	}
	return ""
}

// setQuery applies the options after the ? in s3://BUCKET/PREFIX?region=…, unless they are already set.
func (o *S3) setQuery(query string) error {
	values, err := url.ParseQuery(query)
	if err != nil {
		return fmt.Errorf("invalid options for bucket %s: %w", o.Bucket, err)
	}
	options := map[string]*string{"endpoint": &o.Endpoint, "region": &o.Region, "addressing": &o.Addressing}
	for name := range values {
		to := options[strings.ToLower(name)]
		if to == nil {
			return fmt.Errorf("unknown option %q of bucket %s: must be endpoint, region or addressing", name, o.Bucket)
		}
		*to = cmp.Or(*to, values.Get(name))
	}
	return nil
}

// resolve returns the region and the addressing style for the endpoint's host. The region is empty if Amazon must be asked
// for it.
func (o *S3) resolve(host string) (region string, pathStyle bool, err error) {
	// The name comes before the environment, because a regional endpoint serves no other region.
	named := regionInName(host)
	inEnvironment := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	region = cmp.Or(o.Region, named, inEnvironment)
	if strings.HasPrefix(named, "accelerate") { // this one serves all regions
		region = cmp.Or(o.Region, inEnvironment, named)
	}
	// A bucket at Amazon may be in another region than the profile's.
	if isOtherStore := named == "" && o.Endpoint != amazonEndpoint; isOtherStore {
		region = cmp.Or(region, activeProfile(context.Background()).Region, defaultRegion)
		pathStyle = true
	}
	switch addressing := cmp.Or(o.Addressing, "auto"); strings.ToLower(addressing) {
	case "auto":
	case "path":
		pathStyle = true
	case "virtual":
		pathStyle = false
	default:
		return "", false, fmt.Errorf("invalid addressing %q: must be auto, path or virtual", addressing)
	}
	return region, pathStyle, nil
}

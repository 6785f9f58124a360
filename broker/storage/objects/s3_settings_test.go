package objects

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A requestRecorder takes the place of the network. All its buckets are in ap-south-1.
type requestRecorder struct{ last *http.Request }

func (r *requestRecorder) Do(request *http.Request) (*http.Response, error) {
	r.last = request
	w := httptest.NewRecorder()
	if asksForRegion := request.Method == http.MethodHead; asksForRegion {
		w.Header().Set("X-Amz-Bucket-Region", "ap-south-1")
		w.WriteHeader(http.StatusMovedPermanently)
	}
	return w.Result(), nil
}

// target returns the host, the path and the signed region of a request to s. The request does not leave the process.
func target(t *testing.T, s Store) string {
	t.Helper()
	recorder := &requestRecorder{}
	s.(*s3Store).options.HTTPClient = recorder
	if err := s.Delete(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	signature := recorder.last.Header.Get("Authorization")
	if strings.Contains(signature, "accept-encoding") {
		t.Errorf("the signature covers a header that Google Cloud Storage rewrites: %s", signature)
	}
	return recorder.last.URL.Host + recorder.last.URL.Path + " " + strings.Split(signature, "/")[2]
}

func TestAddressingAndRegion(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config")
	text := "[default]\r\nregion = wrong\r\n[profile mq]\r\nregion = garage # ours\r\n"
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"AWS_CONFIG_FILE": config, "AWS_PROFILE": "mq", "AWS_REGION": "",
		"AWS_DEFAULT_REGION": "", "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"} {
		t.Setenv(name, value)
	}
	for endpoint, want := range map[string]string{
		"oss-cn-hangzhou.aliyuncs.com":              "logs.oss-cn-hangzhou.aliyuncs.com/prod/k cn-hangzhou",
		"oss-cn-beijing-internal.aliyuncs.com":      "logs.oss-cn-beijing-internal.aliyuncs.com/prod/k cn-beijing",
		"obs.cn-north-4.myhuaweicloud.com":          "logs.obs.cn-north-4.myhuaweicloud.com/prod/k cn-north-4",
		"cos.ap-guangzhou.myqcloud.com":             "logs.cos.ap-guangzhou.myqcloud.com/prod/k ap-guangzhou",
		"s3.example:9000":                           "s3.example:9000/logs/prod/k garage",
		"s3.example&addressing=virtual&region=eu-1": "logs.s3.example/prod/k eu-1",
		"s3.example/console/":                       "s3.example/logs/prod/k garage",
		"s3.eu-central-1.amazonaws.com":             "logs.s3.eu-central-1.amazonaws.com/prod/k eu-central-1",
		"s3-us-gov-west-1.amazonaws.com":            "logs.s3-us-gov-west-1.amazonaws.com/prod/k us-gov-west-1",
		"s3.dualstack.cn-north-1.amazonaws.com.cn":  "logs.s3.dualstack.cn-north-1.amazonaws.com.cn/prod/k cn-north-1",
		"s3.amazonaws.com&region=eu-west-3":         "logs.s3.dualstack.eu-west-3.amazonaws.com/prod/k eu-west-3",
		"s3.amazonaws.com":                          "logs.s3.dualstack.ap-south-1.amazonaws.com/prod/k ap-south-1",
	} {
		s, err := Open("s3://logs/prod?endpoint=https://"+endpoint, S3{})
		if err != nil {
			t.Fatal(err)
		}
		got := target(t, s)
		if got != want || s.String() != "s3://logs/prod" {
			t.Errorf("%s: got %s for %s, want %s", endpoint, got, s, want)
		}
	}
	t.Setenv("AWS_REGION", "us-west-2")
	s := open(t, "s3://logs?endpoint=https://s3.eu-central-1.amazonaws.com")
	if got, want := target(t, s), "logs.s3.eu-central-1.amazonaws.com/k eu-central-1"; got != want {
		t.Errorf("with another region in the environment: got %s, want %s", got, want)
	}
	for query, want := range map[string]string{"addressing=dns": "auto, path or virtual", "regoin=x": "regoin"} {
		if _, err := Open("s3://logs?"+query, S3{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error about the invalid option", query, err)
		}
	}
}

func TestAnAcceleratedEndpointKeepsTheRegionOfTheEnvironment(t *testing.T) {
	t.Setenv("AWS_REGION", "cn-hangzhou")
	for _, host := range []string{"oss-accelerate.aliyuncs.com", "cos.accelerate.myqcloud.com"} {
		if region, pathStyle, err := (&S3{Endpoint: host}).resolve(host); region != "cn-hangzhou" || pathStyle || err != nil {
			t.Errorf("%s: got the region %q, path style %v: %v", host, region, pathStyle, err)
		}
	}
}

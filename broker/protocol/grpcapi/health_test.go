package grpcapi

import (
	"testing"

	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

func TestHealthServiceFollowsSetServing(t *testing.T) {
	b := start(t)
	client := healthpb.NewHealthClient(b.dial(insecure.NewCredentials()))
	for _, serving := range []bool{false, true} {
		b.server.SetServing(serving)
		got, err := client.Check(t.Context(), &healthpb.HealthCheckRequest{})
		if err != nil || (got.GetStatus() == healthpb.HealthCheckResponse_SERVING) != serving {
			t.Errorf("serving %t: %v, %v", serving, got, err)
		}
	}
}

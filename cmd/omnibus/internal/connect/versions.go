package connect

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Some brokers close the connection at a recent version of ApiVersions or DescribeConfigs. Event Hubs and Tansu are such brokers. So
// these two requests are sent in old versions. The additions of newer versions are not used.

// describeConfigsVersion is the oldest version that tells the source of a setting.
const describeConfigsVersion = 1

// maxVersions returns the newest version of each request, except of ApiVersions.
func maxVersions() *kversion.Versions {
	newest := kversion.Stable()
	newest.SetMaxKeyVersion(kmsg.ApiVersions.Int16(), 0)
	return newest
}

// DescribeConfigs sends the request in describeConfigsVersion, or in the broker's oldest version if that is newer.
func DescribeConfigs(ctx context.Context, to kmsg.Requestor, request *kmsg.DescribeConfigsRequest) (*kmsg.DescribeConfigsResponse, error) {
	offered, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	version := int16(describeConfigsVersion)
	for _, api := range offered.ApiKeys {
		if api.ApiKey == request.Key() {
			version = max(version, api.MinVersion)
		}
	}

	response, err := to.Request(ctx, broker.WithMaxVersion(request, version))
	if err != nil {
		return nil, err
	}
	return response.(*kmsg.DescribeConfigsResponse), nil
}

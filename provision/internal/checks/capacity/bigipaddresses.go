package capacity

import (
	"math"
	"time"
)

// BigIPAddresses is the use of a BIG-IP's addresses for Services of type LoadBalancer.
type BigIPAddresses struct {
	Name  string `json:"name"`
	Total int    `json:"total"`          // in the ranges of its services block
	Left  *int   `json:"left,omitempty"` // used neither by the cluster nor by others; nil if the BIG-IP was not read
	// Forecast is nil if none is left, or if no Service is recent enough to give a rate.
	Forecast *AddressForecast `json:"forecast,omitempty"`
}

// AddressForecast says when addresses run out if Services keep coming as they did, and none goes.
type AddressForecast struct {
	Services int `json:"new_services"` // those that were created within the last Days, and still exist
	Days     int `json:"in_days"`
	DaysLeft int `json:"days_left"` // rounded up
}

// forecastDays is how far a forecast looks back. In a younger cluster it looks back to the first Service.
const forecastDays = 30

// ForecastAddresses returns when the addresses that are left run out, or nil. created has the creation times of the
// Services that have one.
func ForecastAddresses(left int, created []time.Time, now time.Time) *AddressForecast {
	f := AddressForecast{Days: 1}
	for _, at := range created {
		age := int(math.Ceil(now.Sub(at).Hours() / 24))
		f.Days = max(f.Days, min(age, forecastDays))
		if age <= forecastDays {
			f.Services++
		}
	}
	if left == 0 || f.Services == 0 {
		return nil
	}
	f.DaysLeft = (left*f.Days + f.Services - 1) / f.Services
	return &f
}

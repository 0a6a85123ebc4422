package allocatable

const (
	mib = 1 << 20
	gib = 1 << 30
)

// googleCPU returns the millicores that GKE reserves on a machine with this many cores. It rounds up, so that
// allocatable CPU is never overstated.
func googleCPU(cores int64) int64 {
	// The rates are in hundred-thousandths of a core: 6000 reserves 6% of each core in that tier.
	sum := tiers(cores, []tier{{1, 6000}, {2, 1000}, {4, 500}}, 250)
	return (sum + 99) / 100
}

// googleMemory returns the memory that GKE reserves on a machine of this size. The rates are percentages.
func googleMemory(bytes int64) int64 {
	if bytes < gib {
		return min(bytes, 255*mib)
	}
	return tiers(bytes, []tier{{4 * gib, 25}, {8 * gib, 20}, {16 * gib, 10}, {128 * gib, 6}}, 2) / 100
}

// tier is one bracket of a progressive scale: rate applies to each unit between the previous tier's upper
// bound and this one's.
type tier struct{ to, rate int64 }

// tiers applies a progressive scale to amount, like tax brackets. rest is the rate above the last tier.
func tiers(amount int64, of []tier, rest int64) (sum int64) {
	from := int64(0)
	for _, t := range of {
		sum += max(0, min(amount, t.to)-from) * t.rate
		from = t.to
	}
	return sum + max(0, amount-from)*rest
}

// azureCPU returns the millicores that AKS reserves, interpolating linearly in its published table.
func azureCPU(cores int64) int64 {
	// Here a tier is a point of the table: a number of cores, and the millicores reserved in total.
	table := []tier{{0, 0}, {1, 60}, {2, 100}, {4, 140}, {8, 180}, {16, 260}, {32, 420}, {64, 740}}
	for i := 1; i < len(table); i++ {
		low, high := table[i-1], table[i]
		if cores <= high.to {
			return low.rate + ((high.rate-low.rate)*(cores-low.to)+high.to-low.to-1)/(high.to-low.to)
		}
	}
	last := table[len(table)-1]
	return last.rate + (cores-last.to)*10 // continue the slope between 32 and 64 cores
}

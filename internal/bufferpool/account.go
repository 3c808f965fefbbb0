package bufferpool

// NoLeader is the id of the account for partitions without a known leader.
const NoLeader int32 = -1

// Callbacks is the id of the account for records that callbacks enqueue when the broker's account has no memory left. It has a
// share only if it is passed to SetAccounts.
const Callbacks int32 = -2

// Held is the id of the account for records that wait for their topic's metadata. It has no share, so the brokers' shares are
// free for these records when the metadata comes.
const Held int32 = -3

// Spare is the id of the account for topics that hold little memory and find their own account full. It has a share only if it is
// passed to SetAccounts, and never uses the shared half.
const Spare int32 = -4

// Account is an account that memory is charged to: a broker's, or one of those above. It exists as long as its pool. There are
// as many accounts as there ever were broker ids in the cluster.
type Account struct {
	id int32

	// Guarded by the pool's mutex.
	share   int64 // guaranteed bytes; 0 if the account was not passed to SetAccounts
	used    int64 // bytes that are charged
	waiters []*waiter
}

// sharedBytesUsed returns how much of the shared half a uses.
func (a *Account) sharedBytesUsed() int64 { return max(a.used-a.share, 0) }

// costOf returns the cost of a request: its size in whole slabs of class hint. If that exceeds the share, smaller slabs are used,
// because a request that fits into the share is guaranteed.
func (a *Account) costOf(bytes int64, hint SizeClass) int64 {
	if hint == ChargeOnly {
		hint = Class1K
	}
	for ; ; hint-- {
		if charge := roundUpToSlabs(bytes, hint); charge <= a.share || hint == Class1K {
			return charge
		}
	}
}

// roundUpToSlabs returns the size in whole slabs of class c, at least one.
func roundUpToSlabs(bytes int64, c SizeClass) int64 {
	size := int64(c.Bytes())
	return (max(bytes, 1) + size - 1) &^ (size - 1)
}

// addUsedBytesLocked changes the used bytes of a and t by delta.
func (p *Pool) addUsedBytesLocked(a *Account, t *Topic, delta int64) {
	t.addUsedBytes(delta)
	p.mu.sharedUsed -= a.sharedBytesUsed()
	a.used += delta
	p.mu.used += delta
	p.mu.sharedUsed += a.sharedBytesUsed()
}

// reservation is the memory that waiters deny to later accounts until they are served.
type reservation int64

const (
	reservesNothing reservation = 0
	reservesShared  reservation = 1 // the shared half
	reservesMost    reservation = 4 // the shared half, and all but a quarter of each share
)

// reservationLocked returns the reservation of a's oldest waiter. There is none if the account already uses shared memory, because then it
// waits for that to be returned. Nor is there one if the request would need even the memory that others keep in any case.
func (p *Pool) reservationLocked(a *Account) reservation {
	charge, others := a.costOf(a.waiters[0].bytes, a.waiters[0].hint), p.total-p.mu.shared-a.share
	switch {
	case a.used+charge <= a.share || p.mustLeaveHeadroomLocked(a) || charge > p.total-others/int64(reservesMost):
		return reservesNothing
	case charge > p.total-others:
		return reservesMost
	}
	return reservesShared
}

// mustLeaveHeadroomLocked reports whether a must leave a part of the shared half to others: it uses some of it, and there is another broker
// that may want some.
func (p *Pool) mustLeaveHeadroomLocked(a *Account) bool {
	others := p.mu.brokers
	if a.id >= 0 && a.share > 0 {
		others--
	}
	return others > 0 && a.used > a.share
}

// fitsLocked reports whether the charge can be added to a now.
func (p *Pool) fitsLocked(a *Account, charge int64) bool {
	use := a.used + charge
	switch {
	case charge > p.total-p.mu.used:
		return false
	case p.mu.reserved != reservesNothing:
		return use <= a.share/int64(p.mu.reserved)
	case use <= a.share, charge > p.mu.shared: // such a large request fits only while little memory is used
		return true
	}
	most := p.mu.shared - p.mu.sharedUsed + a.sharedBytesUsed()
	if p.mustLeaveHeadroomLocked(a) {
		most = most * 3 / 4
	}
	return use-a.share <= most
}

// allocateLocked returns the slabs for a request, the largest first, or nil if it does not fit.
func (p *Pool) allocateLocked(a *Account, t *Topic, bytes int64, hint SizeClass) (chain *Slab) {
	charge := a.costOf(bytes, hint)
	if !p.fitsLocked(a, charge) {
		return nil
	}
	p.addUsedBytesLocked(a, t, charge)
	if hint == ChargeOnly {
		return &Slab{account: a, topic: t, charged: int32(charge)}
	}
	for c := Class1K; charge > 0; c++ {
		for charge > 0 && (c == Class64K || charge%int64((c+1).Bytes()) != 0) {
			chain = p.allocateSlabLocked(a, t, c, chain)
			charge -= int64(c.Bytes())
		}
	}
	return chain
}
